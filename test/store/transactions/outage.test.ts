import { testCluster } from '@flotilla/testkit';
import { expect, test } from 'vitest';

// Group 1 is on s1 to s3, and group 2 on s2 to s4. In one of the cases, the group without a quorum is the home.
test.each([
  ['s1', 's2'],
  ['s3', 's4'],
])('a transaction stays atomic while %s and %s are down', { timeout: 60_000 }, async (...stores) => {
  using cluster = testCluster({ stores: 4, shards: 4 });
  const keys = Array.from({ length: 16 }, (_, at) => `k${at}`);
  await cluster.run(async () => {
    const db = cluster.client({ timeout: 30_000 });
    await db.putMany(keys.map((key) => [key, 'old'] as const));
    for (const store of stores) cluster.kill(store);
    const commit = db.atomic({ writes: keys.map((key) => ({ type: 'put', key, value: 'new' }) as const) });
    await cluster.advance(10_000);
    for (const store of stores) cluster.restart(store);
    await commit;
    expect((await db.getMany(keys)).map((record) => record?.text())).toEqual(keys.map(() => 'new'));
  });
});
