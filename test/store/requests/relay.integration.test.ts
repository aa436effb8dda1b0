import { type TestCluster, testCluster } from '@flotilla/testkit';
import { expect, test } from 'vitest';

// A client that reaches one store works through it. The partitions drop packets, so direct dials hang.

/** Cuts the client off from all stores but one. */
function confine(cluster: TestCluster, client: string, store: string) {
  cluster.partition(
    [client],
    cluster.stores.filter((other) => other !== store),
  );
}

test.each([
  [
    'a follower',
    (cluster: TestCluster) => ['s1', 's2'].find((store) => store !== cluster.leaderOf(1)) as string,
  ],
  ['a store without replicas', () => 's4'],
])('every operation and read level works through %s', async (_, choose) => {
  using cluster = testCluster({ stores: 4, groups: 1, shards: 4 });
  const db = cluster.client({ name: 'app', timeout: 3_000 });
  confine(cluster, 'app', choose(cluster));
  await cluster.run(async () => {
    await db.put('a', '1');
    await db.append('a', '0');
    expect((await db.increment('a')).value).toBe(11);
    await db.putMany({ b: 'x', c: 'y' });
    await cluster.advance(200);
    for (const read of ['linearizable', 'follower', 'stale'] as const) {
      expect((await db.get('a', { read }))?.text()).toBe('11');
      expect((await db.getMany(['b', 'c'], { read })).map((record) => record?.text())).toEqual(['x', 'y']);
      expect(await db.count({ read })).toBe(3);
    }
    expect(await db.deleteRange({ from: 'b' })).toEqual({ deleted: 2 });
    expect((await db.admin.status()).groups.map(({ gid }) => gid)).toEqual([0, 1]);
  });
  cluster.check();
});

test('more data than the relay buffers passes in both directions', async () => {
  using cluster = testCluster({ stores: 4, groups: 1, shards: 4, record: false });
  const db = cluster.client({ name: 'app', timeout: 60_000 });
  confine(cluster, 'app', 's4');
  const keys = Array.from({ length: 40 }, (_, at) => `k${at}`);
  await cluster.run(async () => {
    await db.putMany(keys.map((key, at) => [key, new Uint8Array(500_000).fill(at)] as const));
    expect((await db.getMany(keys)).map((record) => record?.value.at(-1))).toEqual(keys.map((_, at) => at));
  });
});

test.each([1, 2, 3, 4])('relayed writes are applied once through faults (seed %i)', async (seed) => {
  using cluster = testCluster({ seed, stores: 4 });
  const db = cluster.client({ name: 'app', timeout: 30_000 });
  confine(cluster, 'app', 's4');
  await cluster.run(async () => {
    const storm = cluster.storm(5_000);
    for (let number = 1; number <= 100; number++) {
      expect((await db.increment('visits')).value).toBe(number);
      await cluster.advance(50);
    }
    await storm;
  });
  cluster.check();
});

test('the client returns to the direct address once it is reachable', async () => {
  using cluster = testCluster({ stores: 4, groups: 1, shards: 4 });
  const db = cluster.client({ name: 'app' });
  confine(cluster, 'app', 's4');
  await cluster.run(async () => {
    await db.put('k', 'relayed');
    cluster.heal();
    await cluster.advance(15_000);
    const before = db.retries;
    cluster.pause('s4');
    await db.put('k', 'direct', { timeout: 150 });
    expect(db.retries).toBe(before);
  });
});

test('the error names the address that neither the client nor a relay can reach', async () => {
  using cluster = testCluster({ stores: 4, groups: 1, shards: 4 });
  const db = cluster.client({ name: 'app' });
  cluster.partition(['app', 's4'], ['s1', 's2', 's3']);
  const failure = await cluster.run(() => db.put('k', 'v').catch((error) => error));
  expect(failure).toMatchObject({ code: 'FLOTILLA_UNAVAILABLE', outcome: 'not-applied' });
  expect(failure.message).toMatch(/s1 at s1:7400: .*, and through /);
});
