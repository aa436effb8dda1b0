import { Reader, Writer } from '@flotilla/base';
import { expect, test } from 'vitest';
import { readTierEntry, TierStep, writeTierEntry } from './tier-entries.ts';
import { makeObjectId, objectDeadline, objectPrefix, tierLimits } from './tiering.ts';

const object = makeObjectId(0x1a0_0000_0001, { u32: () => 0x12345678 });

test('the name of an object holds its owner and its deadline', () => {
  expect(objectPrefix({ owner: 'c1' }) + object).toBe('c1/values/000001a0000000017878787878787878');
  expect(objectDeadline(object)).toBe(0x1a0_0000_0001);
});

test('an entry names a limited number of values', () => {
  const value = { key: Uint8Array.of(1), hash: { hi: 2, lo: 3 }, offset: 4 };
  const roundTrip = (length: number) => {
    const out = new Writer();
    writeTierEntry(out, { step: TierStep.offload, shard: 5, object, values: Array(length).fill(value) });
    return readTierEntry(new Reader(out.finish()));
  };
  const values = Array(tierLimits.entryValues).fill(value);
  expect(roundTrip(values.length)).toEqual({ step: TierStep.offload, shard: 5, object, values });
  expect(() => roundTrip(values.length + 1)).toThrow(`${values.length + 1}`);
});
