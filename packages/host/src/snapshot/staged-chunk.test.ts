import { DecodeError, utf8Encode, Writer } from '@flotilla/base';
import { writeRecord } from '@flotilla/ports';
import { expect, test } from 'vitest';
import { SUFFIX_BYTES_MAX } from '../replica/layout.ts';
import { stagedChunk } from './staged-chunk.ts';

function items(...keys: string[]): Uint8Array {
  const out = new Writer();
  for (const key of keys) writeRecord(out, utf8Encode(key), utf8Encode(`value of ${key}`));
  return out.finish();
}

const stage = (received: Uint8Array, reused = items(), from = '') =>
  stagedChunk(utf8Encode('p/'), utf8Encode(`p/${from}`), received, reused);

test('received and reused items are joined in key order, and the range ends after the last', () => {
  const { records, to } = stage(items('b', 'c', 'f'), items('a', 'd', 'e', 'g'));
  expect(records).toEqual(items('a', 'b', 'c', 'd', 'e', 'f', 'g'));
  expect(to).toEqual(utf8Encode('p/g\0'));
  expect(stage(items(), items('a')).records).toEqual(items('a'));
  expect(stage(items(), items(), 'c').to).toEqual(utf8Encode('p/c'));
  expect(stage(items('k'.repeat(SUFFIX_BYTES_MAX))).to).toHaveLength(2 + SUFFIX_BYTES_MAX + 1);
});

test.each([
  ['descending keys', () => stage(items('b', 'a'))],
  ['a key of an earlier chunk', () => stage(items('b'), items(), 'b\0')],
  ['a key that is also reused', () => stage(items('a', 'b'), items('b'))],
  ['an empty key', () => stage(items(''))],
  ['a key that is too long', () => stage(items('k'.repeat(SUFFIX_BYTES_MAX + 1)))],
  ['a cut value', () => stage(items('a').subarray(0, -1))],
  ['a cut length', () => stage(Uint8Array.of(0), items('a'))],
])('a chunk with %s is rejected', (_, run) => expect(run).toThrow(DecodeError));
