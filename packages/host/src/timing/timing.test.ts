import { Prng } from '@flotilla/base';
import { expect, test } from 'vitest';
import { hostTuning } from '../tuning.ts';
import { LinkTiming } from './link-timing.ts';
import { addSample, EMPTY_HISTORY, phi, silenceModel, suspicionTimeoutMs } from './phi-accrual.ts';
import { electionTimeoutMs, replicationWindow } from './round-trip-limits.ts';

const MIB = 1024 ** 2;

test('phi approximates the tail of the normal distribution and stays finite', () => {
  const model = { meanMs: 100, deviationMs: 10 };
  expect(10 ** -phi(model, 100)).toBeCloseTo(0.5, 3);
  expect(10 ** -phi(model, 110)).toBeCloseTo(0.1587, 3);
  expect(10 ** -phi(model, 120)).toBeCloseTo(0.0228, 3);
  expect([phi(model, 0), phi(model, 1e9)]).toEqual([0, 100]);
});

test('for any history, the suspicion timeout is within its bounds, and phi is 8 there unless it is capped', () => {
  const random = new Prng(1);
  let history = EMPTY_HISTORY;
  for (let silenceMsMax = 1; silenceMsMax < 1_000; silenceMsMax++) {
    history = addSample(history, random.below(silenceMsMax));
    const roundTripMs = random.below(100);
    const model = silenceModel(history, roundTripMs, 1_000);
    const timeoutMs = suspicionTimeoutMs(model, 1_000);
    expect(timeoutMs).toBeGreaterThanOrEqual(400 + roundTripMs);
    expect(timeoutMs).toBeLessThanOrEqual(1_000);
    if (timeoutMs < 1_000) expect(phi(model, timeoutMs)).toBeCloseTo(8, 0);
  }
});

test.each([
  [0, 1_000, 256, 16],
  [80, 1_000, 819, 16],
  [200, 2_000, 2_048, 32],
  [60_000, 5_000, 4_096, 32],
])(
  'a round trip of %i ms gives %i ms, %i messages and %i MiB',
  (roundTripMs, timeoutMs, messages, mebibytes) => {
    const bytes = mebibytes * MIB;
    expect(electionTimeoutMs(roundTripMs, hostTuning)).toBe(timeoutMs);
    expect(replicationWindow(roundTripMs, hostTuning)).toEqual({ messages, bytes, storeBytes: 2 * bytes });
  },
);

test('an outage and the round trips that it inflates change no limit', () => {
  const timing = new LinkTiming(hostTuning);
  const before = timing.stats();
  for (let tick = 0; tick < 100; tick++) timing.tick(0, true);
  expect(timing.isOverdue).toBe(true);
  for (let tick = 1; tick < 100; tick++) timing.tick(tick, true);
  for (const ms of [0, 5_000, 4_000]) timing.addRoundTrip(ms);
  expect(timing.stats()).toEqual(before);
});
