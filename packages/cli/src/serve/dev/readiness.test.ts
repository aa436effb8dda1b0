import { type Db, UnavailableError } from '@flotilla/client';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { CommandFailure } from '../../framework/failure.ts';
import { planDev } from './plan.ts';
import { makeReady } from './readiness.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Returns the time to readiness when s1 serves the only group and s2 registers after `registersMs`. */
async function readyMs(
  registersMs: number,
  finalizeUpgrade = async (): Promise<void> => {},
): Promise<number> {
  const begin = performance.now();
  const stores = (): string[] => (performance.now() - begin < registersMs ? ['s1'] : ['s1', 's2']);
  const database = {
    admin: {
      config: async () => ({
        groups: [{ gid: 1 }],
        shards: [{ owner: 1, epoch: 1 }],
        stores: stores().map((storeId) => ({ storeId })),
      }),
      finalizeUpgrade,
      status: async () => ({ headline: 'Healthy', health: 'healthy' }),
    },
    close: async () => {},
  } as unknown as Db;
  const plan = planDev({ directory: 'dev', stores: 2, port: 7401, groups: 1, shards: 1 });
  const ready = makeReady(async () => database, plan, { shouldContinue: () => true, onSlow: () => {} });
  await vi.runAllTimersAsync();
  await ready;
  return performance.now() - begin;
}

test('readiness waits for a store without replicas to register', async () => {
  expect(await readyMs(2_000)).toBe(2_000);
});

test('a blocked upgrade is retried until it is finalized', async () => {
  const finalize = vi.fn(async () => {}).mockRejectedValueOnce(new CommandFailure('moves are open'));
  await readyMs(0, finalize);
  expect(finalize).toHaveBeenCalledTimes(2);
});

test('an upgrade that stays blocked does not keep the cluster from being ready', async () => {
  expect(await readyMs(0, () => Promise.reject(new CommandFailure('moves are open')))).toBe(10_000);
});

test('readiness stops waiting for a store that never registers', async () => {
  expect(await readyMs(Number.POSITIVE_INFINITY)).toBe(10_000);
});

test('connection errors are shown only after the stores have had a minute to start', async () => {
  const begin = performance.now();
  const seconds = (): number => Math.floor((performance.now() - begin) / 1_000);
  const notes: string[] = [];
  const plan = planDev({ directory: 'dev', stores: 1, port: 7401, groups: 1, shards: 1 });
  const ready = makeReady(() => Promise.reject(new UnavailableError('connect ECONNREFUSED')), plan, {
    shouldContinue: () => seconds() < 70,
    onSlow: (why) => notes.push(`${seconds()} s: ${why}`),
  });
  await vi.runAllTimersAsync();
  await ready;
  expect(notes).toEqual(['5 s: the stores are starting', '60 s: connect ECONNREFUSED']);
});
