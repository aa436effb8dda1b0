import { must } from '@flotilla/base';
import { type TestCluster, testCluster } from '@flotilla/testkit';
import { expect, test } from 'vitest';

const KEYS = Array.from({ length: 8 }, (_, at) => `k${at}`);

async function elapsedMs(cluster: TestCluster, call: () => Promise<unknown>): Promise<number> {
  const begin = cluster.now();
  await call();
  return cluster.now() - begin;
}

test.each([
  { state: 'active', idleMs: 100, withinMs: 550 },
  { state: 'quiesced', idleMs: 12_000, withinMs: 620 },
])(
  'writes to $state groups resume within $withinMs ms of a freeze, and apply once',
  async ({ idleMs, withinMs }) => {
    using cluster = testCluster({ shards: 4 });
    await cluster.run(async () => {
      const db = cluster.client();
      const appendAll = () => Promise.all(KEYS.map((key) => db.append(key, 'x')));
      await appendAll();
      for (let round = 0; round < 3; round++) {
        await cluster.advance(idleMs + 17 * round);
        const frozen = must(cluster.leaderOf(1), 'a leader');
        cluster.pause(frozen);
        expect(await elapsedMs(cluster, appendAll)).toBeLessThan(withinMs);
        await cluster.advance(1_000);
        cluster.resume(frozen);
        await cluster.advance(2_000);
      }
      expect((await db.getMany(KEYS)).map((record) => record?.text())).toEqual(KEYS.map(() => 'xxxx'));
    });
    cluster.check();
  },
);

test('a client 200 ms from every store connects, and then writes in one round trip', async () => {
  using cluster = testCluster({ groups: 1, shards: 1 });
  await cluster.run(async () => {
    const db = cluster.client({ name: 'far' });
    for (const store of cluster.stores) cluster.slow('far', store, 100);
    expect(await elapsedMs(cluster, () => db.put('k', 'v'))).toBeLessThan(2_000);
    for (let write = 0; write < 60; write++)
      expect(await elapsedMs(cluster, () => db.put('k', 'v'))).toBeLessThan(240);
  });
});
