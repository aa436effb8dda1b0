import { utf8Encode, Xxh64 } from '@flotilla/base';
import { shardOf } from '@flotilla/wire';
import { HASH_RULE, hashedExtent, keyRule } from '@flotilla/wire/internal/extent';
import { ShardMap } from '@flotilla/wire/internal/shard-map';
import { expect, test } from 'vitest';
import { ExtentModel } from './extent-model.ts';

const at = (key: string) => keyRule(utf8Encode(key));

function splitAtM(): ExtentModel {
  const model = new ExtentModel();
  model.split(0, { rule: at('m'), upper: 1 });
  return model;
}

test.each([
  [0, 'm', 2, 'outside'],
  [1, 'a', 2, 'outside'],
  [0, 'a', 1, 'the next is 2'],
  [0, 'a', 3, 'the next is 2'],
  [0, 'a{b}c', 2, 'continues after a hash tag'],
])('shard %i must not split at %s into number %i', (shard, key, upper, message) => {
  expect(() => splitAtM().split(shard, { rule: at(key), upper })).toThrow(message);
});

test.each(['a{b}', 'a{b', 'a{}c'])('%s is a valid boundary', (key) => {
  expect(splitAtM().split(0, { rule: at(key), upper: 2 })).toBe(2);
});

test('the last split of a number must give all its keys away', () => {
  const model = new ExtentModel();
  for (let upper = 1; upper < 15; upper++) model.split(0, { rule: at(`${99 - upper}`), upper });
  expect(() => model.split(0, { rule: HASH_RULE, upper: 15 })).toThrow('keeps keys at depth 15');
  model.split(0, { rule: at(''), upper: 15 });
  expect(model.locate(utf8Encode('0'))).toBe(15);
});

test('a record, a group or a map that contradicts the splits is reported', () => {
  const model = splitAtM();
  const mapAt = (key: string) => new ShardMap({ shardCount: 2, origins: [{ parent: 0, rule: at(key) }] });
  model.expectRecord(1, utf8Encode('m'));
  model.expectMap('a config', mapAt('m'));
  expect(() => model.expectRecord(0, utf8Encode('m'))).toThrow('outside');
  expect(() => model.expectServed('a group', 1, 0, hashedExtent(0, 1))).toThrow('instead of [6d, unbounded)');
  expect(() => model.expectMap('a config', mapAt('n'))).toThrow('instead of [, 6d)');
  expect(() => new ExtentModel().expectMap('a config', mapAt('m'))).toThrow('the groups have 1');
});

test('a doubling places keys by their hash', () => {
  const model = new ExtentModel();
  model.initialCount = 3;
  expect([2, 0, 1].map((shard) => model.split(shard))).toEqual([5, 3, 4]);
  for (const key of ['a', 'b', 'c', 'a{b}c', 'a{}c', '}{'].map(utf8Encode))
    expect(model.locate(key)).toBe(shardOf(key, 6, new Xxh64()));
});
