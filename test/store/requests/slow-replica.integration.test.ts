import { must } from '@flotilla/base';
import type { Db } from '@flotilla/client';
import { MemoryObjectStore } from '@flotilla/ports/testing';
import { testCluster } from '@flotilla/testkit';
import { describe, expect, test } from 'vitest';
import type { ClusterFixture } from '../../support/store/cluster.ts';
import type { StoreFixture } from '../../support/store/store.ts';
import { FIRST, start, valueFor, withColdValues } from '../tiering/cold-cluster.ts';

// A read that any replica may serve does not wait long for one of them.

const SLOW_MS = 40_000;
const timeout = 2_000;

/** Runs the program with a client that is connected only to s3, which leads no data group. */
function atFollower(
  program: (
    db: Db,
    store: StoreFixture,
    objects: MemoryObjectStore,
    cluster: ClusterFixture,
  ) => Promise<void>,
): Promise<void> {
  const cluster = start();
  return withColdValues(async () => {
    const store = cluster.store('s3');
    const objects = Object.assign(new MemoryObjectStore(cluster.time), {
      objects: cluster.objectStore.objects,
    });
    store.crash();
    store.objectStore = objects;
    store.start();
    cluster.run(1_000);
    cluster.lead(1, 's1');
    cluster.lead(2, 's2');
    cluster.run(200);
    await program(await cluster.connect(undefined, 's3'), store, objects, cluster);
  }, cluster);
}

describe.each(['follower', 'stale'] as const)('a %s read', (read) => {
  const expectValue = async (db: Db, key: string): Promise<void> =>
    expect((await db.get(key, { read, timeout }))?.text()).toBe(valueFor(key));

  test.each([{ delayMs: SLOW_MS }, { isDown: true }])('leaves a replica whose object store has %o', (fault) =>
    atFollower(async (db, _store, objects) => {
      Object.assign(objects, fault);
      await expectValue(db, FIRST);
      expect(objects.requests.read).toBeGreaterThan(0);
    }),
  );

  test('completes if the object store is slow for every replica', () =>
    atFollower(async (db, _store, objects, cluster) => {
      for (const each of [objects, cluster.objectStore]) each.delayMs = 5_000;
      expect((await db.get(FIRST, { read }))?.text()).toBe(valueFor(FIRST));
    }));

  test('leaves a replica whose disk reads slowly', () =>
    atFollower(async (db, store, _objects, cluster) => {
      const loads: (() => void)[] = [];
      const prefetch = (_keys: unknown, done: () => void): boolean => loads.push(done) > 0;
      Object.assign(store.state, { isCold: true, prefetch });
      await expectValue(db, 'new');
      expect(loads).not.toEqual([]);
      for (const done of loads) done();
      cluster.run(100);
    }));
});

test('a follower read leaves a wiped replica that catches up over a slow link', () =>
  atFollower(async (_db, store, _objects, cluster) => {
    store.crash();
    store.wipe();
    store.start();
    cluster.until(() => store.node.host.replica(1)?.leaderStore() !== undefined);
    cluster.delayMs = (from, to) => (from.startsWith('s1') && to.startsWith('s3') ? SLOW_MS : 1);
    const db = await cluster.connect(undefined, 's3');
    expect((await db.get(FIRST, { read: 'follower', timeout }))?.text()).toBe(valueFor(FIRST));
  }));

test('follower reads leave the nearest voter while its log is slow, and then return', async () => {
  const machines = { main: ['s1', 's2', 'main'], edge: ['s3', 'edge'] };
  using cluster = testCluster({
    groups: 1,
    shards: 4,
    regions: { machines, roundTripsMs: [['main', 'edge', 20]] },
  });
  const [main, edge] = [cluster.client({ name: 'main' }), cluster.client({ name: 'edge' })];
  const timedRead = async (): Promise<number> => {
    const startMs = cluster.now();
    expect(must(await edge.get('key', { read: 'follower', timeout }), 'the key').text()).toBe('new');
    return cluster.now() - startMs;
  };
  await cluster.run(async () => {
    await main.put('key', 'old');
    await main.admin.transferLeader(1, 's1');
    cluster.slowDisk('s3', 9_000);
    await main.put('key', 'new');
    expect(await timedRead()).toBeGreaterThan(1_000);
    for (let round = 0; round < 5; round++) {
      await cluster.advance(700);
      expect(await timedRead()).toBeLessThan(200);
    }
    cluster.slowDisk('s3', 0);
    await cluster.advance(20_000);
    cluster.slow('edge', 's1', 400);
    cluster.slow('edge', 's2', 400);
    expect(await timedRead()).toBeLessThan(200);
  });
  cluster.check();
});
