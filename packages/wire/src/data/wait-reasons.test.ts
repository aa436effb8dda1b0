import { Writer } from '@flotilla/base';
import { expect, test } from 'vitest';
import { writeNotReady } from './results.ts';
import { LOST_VALUE_DELAY_MS, type WaitReason, waitDelays, waitReasonOf } from './wait-reasons.ts';

const released: Record<WaitReason, string> = {
  deferred: '040000',
  fetching: '040300',
  locked: '040500',
  behind: '040a00',
  recalling: '041400',
  restoring: '04fb00',
};

test.each(Object.keys(released) as WaitReason[])('%s has its released bytes and its own delay', (reason) => {
  const out = new Writer();
  writeNotReady(out, reason);
  expect(out.finish().toHex()).toBe(released[reason]);
  expect(waitReasonOf(waitDelays[reason])).toBe(reason);
});

test('a lost value has its released delay', () => {
  expect(LOST_VALUE_DELAY_MS).toBe(1_001);
});

test('an unknown delay means that the shard is behind', () => {
  expect(waitReasonOf(7)).toBe('behind');
});
