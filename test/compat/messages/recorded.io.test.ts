import { readFileSync } from 'node:fs';
import { DecodeError, must } from '@flotilla/base';
import { expect, test } from 'vitest';
import { codecs } from './codecs.ts';

// Each line of recorded.jsonl holds a control message as other versions send and expect it. Never change its bytes.
// If a field is renamed, rename it in `value` too.

interface Recorded {
  readonly name: string;
  readonly bytes: Uint8Array;
  readonly value: never;
  readonly acceptsTrailingByte: boolean;
}

function revive(_key: string, value: { $hex?: string; $map?: [unknown, unknown][] }): unknown {
  if (value.$hex !== undefined) return Uint8Array.fromHex(value.$hex);
  return value.$map === undefined ? value : new Map(value.$map);
}

const recorded = readFileSync(new URL('recorded.jsonl', import.meta.url), 'utf8')
  .trim()
  .split('\n')
  .map((line): Recorded => JSON.parse(line, revive));

test('every listed message has recorded bytes', () => {
  expect(new Set(recorded.map(({ name }) => name))).toEqual(new Set(Object.keys(codecs)));
});

test.each(recorded)('$name has the bytes of line %$', ({ name, bytes, value, acceptsTrailingByte }) => {
  const { encode, decode } = must(codecs[name], `the codec of ${name}`);
  expect(encode(value).toHex()).toBe(bytes.toHex());
  expect(decode(bytes)).toEqual(value);
  const decodeLonger = (): unknown => decode(Uint8Array.of(...bytes, 0));
  if (acceptsTrailingByte) expect(decodeLonger).not.toThrow();
  else expect(decodeLonger).toThrow(DecodeError);
});
