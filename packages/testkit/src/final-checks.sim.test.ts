import { must } from '@flotilla/base';
import type { AdminMethod } from '@flotilla/wire';
import { expect, test, vi } from 'vitest';
import { Finale } from './final-checks.ts';
import { SimCluster } from './sim-cluster.ts';
import { openMoves } from './workload/admin-requests.ts';
import { keySpace } from './workload/keys.ts';
import { Recorder } from './workload/recorder.ts';

// An order of an operator whose answer never came may be carried out at any time, also right after the one with which
// the end of a run takes it back. The cluster is right then, and the end must not call it stuck.

function scene() {
  const cluster = new SimCluster(1, { stores: 4, groups: 2, shards: 16, tuning: {}, pieceBytes: 4_096 });
  cluster.found();
  const { world } = cluster;
  const recorder = new Recorder(world.events, () => world.time.monoMs());
  const operator = cluster.addClient('op');
  const ask = cluster.ask.bind(cluster);
  return {
    finale: new Finale({ cluster, recorder, keys: keySpace(1, 1, 1) }),
    config: () => must(cluster.newestConfig(), 'a config'),
    order<M extends AdminMethod>(method: M, params: Parameters<typeof ask<M>>[2]): void {
      expect(ask(operator, method, params, 5_000)).toBeUndefined();
    },
    /** Once, as soon as the end has been granted its first order of this kind. */
    after(wanted: AdminMethod, late: () => void): void {
      const spy = vi.spyOn(cluster, 'ask').mockImplementation((client, method, params, atMostMs) => {
        const trouble = ask(client, method, params, atMostMs);
        if (method !== wanted) return trouble;
        spy.mockRestore();
        late();
        return trouble;
      });
    },
  };
}

test('a slow pace that takes effect just after the end has lifted it is lifted again', () => {
  const { finale, config, order, after } = scene();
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

test('a drain that takes effect just after its store was told to stay is taken back, and the last group joins', () => {
  const { finale, config, order, after } = scene();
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
