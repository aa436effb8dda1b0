import { expect, test } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';

const COUNT = 200;

test('a cursor survives automatic splits if its events fill half of the history limit', () =>
  ClusterFixture.start({ layout: 'range', count: 3, groups: [['s1', 's2', 's3']] }).drive(async (cluster) => {
    const db = await cluster.connect();
    await db.admin.policy({ watchRetentionBytes: 2 * COUNT * 1_140, splitBytes: 32_768 });
    const stop = new AbortController();
    const cursor = await db.watch({ prefix: 'k', signal: stop.signal }).ready;
    stop.abort();
    // Consecutive events are far apart in key order.
    const keys = Array.from({ length: COUNT }, (_, at) => `k${1_000 + ((at * 77) % COUNT)}`);
    await Promise.all(keys.map((key) => db.put(key, 'x'.repeat(1_000))));
    cluster.until(() => cluster.config.shards.length >= 7, 120_000);
    const seen: string[] = [];
    for await (const { key } of db.watch({ prefix: 'k', cursor })) if (seen.push(key) === COUNT) break;
    expect([seen.toSorted(), cluster.fatal()]).toEqual([keys.toSorted(), []]);
  }));
