import { OverloadedError } from '@flotilla/client';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { httpLimits } from '../limits.ts';
import { Capacity, Quota } from './capacity.ts';

const TIMEOUT_MS = 5000;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

test.each([
  ['its own token', 1],
  ['other tokens', httpLimits.bulkRequests / httpLimits.bulkRequestsPerToken],
])('a bulk request behind long ones of %s is refused at its timeout, and never runs', async (_, tokens) => {
  const capacity = new Capacity();
  const quotas = Array.from({ length: tokens }, () => new Quota(capacity, TIMEOUT_MS));
  const { promise: long, resolve: finish } = Promise.withResolvers<string>();
  const running = quotas.flatMap((quota) =>
    Array.from({ length: httpLimits.bulkRequestsPerToken }, () => quota.bulk(() => long)),
  );
  const quota = tokens === 1 ? (quotas[0] as Quota) : new Quota(capacity, TIMEOUT_MS);
  const run = vi.fn(async () => {});
  const refused = vi.fn();
  quota.bulk(run).catch(refused);

  await vi.advanceTimersByTimeAsync(TIMEOUT_MS - 1);
  expect(refused).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);
  expect(refused).toHaveBeenCalledWith(expect.any(OverloadedError));
  expect(capacity.bulkRequests.size).toBe(0);

  finish('done');
  expect(await Promise.all(running)).toEqual(running.map(() => 'done'));
  expect(await quota.bulk(async (timeout) => timeout)).toBe(TIMEOUT_MS);
  expect(run).not.toHaveBeenCalled();
});
