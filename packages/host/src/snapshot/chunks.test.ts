import { utf8Encode, Writer } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import { expect, test } from 'vitest';
import { addToDigest } from './chunks.ts';

const hasher = {
  hash: (bytes: Uint8Array) => bytes.reduce((sum, byte) => (Math.imul(sum, 31) + byte) >>> 0, 7),
} as Hasher;

test('the digest for a store before 0.3.0 is the one that it computes', () => {
  const out = new Writer();
  for (const [key, value] of Object.entries({ a: 'first', key: '' })) {
    out.bytes16(utf8Encode(key));
    out.bytes32(utf8Encode(value));
  }
  expect(addToDigest(hasher, 0xfffffff0, out.take(), false)).toBe(0x4cfef622);
});
