import { CorruptionError, utf8Encode, Xxh64 } from '@flotilla/base';
import { expect, test } from 'vitest';
import { encodeState } from '../../testing/lmdb/values.ts';
import { decodeState } from './state-format.ts';

test('a corruption error gives the location but not the user key', () => {
  const hasher = new Xxh64();
  const place = Uint8Array.from({ length: 27 }, (_, at) => at);
  const key = Uint8Array.of(...place, ...utf8Encode('secret'));
  const stored = encodeState(hasher, key, utf8Encode('value'));
  expect(decodeState(hasher, key, stored)).toEqual(utf8Encode('value'));
  stored[6] = 0;
  let failure: unknown;
  try {
    decodeState(hasher, key, stored);
  } catch (error) {
    failure = error;
  }
  expect(failure).toBeInstanceOf(CorruptionError);
  const reported = `${(failure as Error).message} ${JSON.stringify(failure)}`;
  expect(reported).toContain(place.subarray(0, 20).toHex());
  expect(reported).not.toContain(utf8Encode('secret').toHex());
});
