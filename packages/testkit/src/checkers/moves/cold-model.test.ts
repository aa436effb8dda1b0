import { EMPTY_BYTES, utf8Encode } from '@flotilla/base';
import { type Command, emptyCommand, Flag, Op } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { ColdModel } from './cold-model.ts';

const command = (fields: Partial<Command>): Command => ({
  ...emptyCommand(),
  key: utf8Encode('b'),
  ...fields,
});
const append = command({ op: Op.append });

test.each<[string, Partial<Command>, boolean]>([
  ['a put', { op: Op.put }, false],
  ['a put of another key', { op: Op.put, key: utf8Encode('a') }, true],
  ['a delete of its version', { op: Op.delete, flags: Flag.ifVersion, version: 7 }, false],
  ['a delete of another version', { op: Op.delete, flags: Flag.ifVersion, version: 6 }, true],
  ['a put if absent', { op: Op.put, flags: Flag.ifAbsent }, true],
  ['a comparison with a shorter value', { op: Op.put, flags: Flag.ifValue }, true],
  ['a range delete without an end', { op: Op.deleteRange, value: EMPTY_BYTES }, false],
  ['a range delete that ends at it', { op: Op.deleteRange, key: EMPTY_BYTES, value: utf8Encode('b') }, true],
])('whether an append to a cold value waits after %s in the same entry', (_, earlier, waits) => {
  const model = new ColdModel();
  model.stubOf = () => ({ length: 256, version: 7 });
  model.executed(1, command(earlier));
  expect(model.blocks(1, append)).toBe(waits);
  expect(model.blocks(2, append)).toBe(true);
  model.beginEntry();
  expect(model.blocks(1, append)).toBe(true);
});
