import { must } from '@flotilla/base';
import type { AdminMethod } from '@flotilla/wire';
import { expect, test, vi } from 'vitest';
import { FinalChecks } from './final-checks.ts';
import { SimCluster } from './sim-cluster.ts';
import { run } from './simulation.fixture.ts';
import { openMoves } from './workload/admin-requests.ts';
import { keySpace } from './workload/keys.ts';
import { Recorder } from './workload/recorder.ts';

// An operator request with an unknown outcome may be applied at any time, even right after the final checks
// revert it. That is correct behaviour and must not be reported as a liveness failure.

function setUp() {
  const cluster = new SimCluster(1, { stores: 4, groups: 2, shards: 16, tuning: {}, pieceBytes: 4_096 });
  cluster.bootstrap();
  const { world } = cluster;
  const recorder = new Recorder(world.events, () => world.time.monoMs());
  const operator = cluster.addClient('op');
  const ask = cluster.ask.bind(cluster);
  return {
    finale: new FinalChecks({ cluster, recorder, keys: keySpace(1, 1, 1) }),
    config: () => must(cluster.newestConfig(), 'a config'),
    order<M extends AdminMethod>(method: M, params: Parameters<typeof ask<M>>[2]): void {
      expect(ask(operator, method, params, 5_000)).toBeUndefined();
    },
    /** Runs `late` once, right after the first request with this method completes. */
    after(wanted: AdminMethod, late: () => void): void {
      const spy = vi.spyOn(cluster, 'ask').mockImplementation((client, method, params, atMostMs) => {
        const problem = ask(client, method, params, atMostMs);
        if (method !== wanted) return problem;
        spy.mockRestore();
        late();
        return problem;
      });
    },
  };
}

test('a move rate limit that is applied late is removed again', () => {
  const { finale, config, order, after } = setUp();
  // Every shard gets something to copy.
  finale.answer([]);
  after('policy', () => {
    order('policy', { auto: undefined, moveBytesPerSecond: 1, movesPerStore: undefined });
    order('leave', { plan: false, gids: [2] });
    expect(openMoves(config())).not.toEqual([]);
  });
  finale.endMoves();
  expect(config().shards.filter(({ owner }) => owner !== 1)).toEqual([]);
  expect(config().policy.moveBytesPerSecond).toBe(0);
});

test('a drain that is applied right after an undrain is reverted, and the last group joins', () => {
  const { finale, config, order, after } = setUp();
  const draining = (): string[] => config().stores.flatMap((store) => (store.draining ? store.storeId : []));
  const store = must(config().stores[0], 'a store').storeId;
  after('undrain', () => {
    order('drain', { plan: false, store });
    expect(draining()).toEqual([store]);
  });
  finale.endReplacements();
  finale.balance();
  expect(draining()).toEqual([]);
});

test('a move that was paused during a split is resumed, even in a run without regular moves', () => {
  let isResumed = false;
  const trace = (_ms: number, words: string): void => {
    isResumed ||= /^config \d+: resume move/.test(words);
  };
  // Only some seeds pause a move. Only the final checks resume it.
  for (let seed = 2; seed < 40 && !isResumed; seed++)
    run({ seed, layout: 'range', seconds: 2, clients: 1, workersPerClient: 1, faults: [], trace });
  expect(isResumed).toBe(true);
});
