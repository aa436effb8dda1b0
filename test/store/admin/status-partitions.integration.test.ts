import { parseAdminResult, type StatusPage } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';

/** Starts one idle data group on all stores. s1 leads it and the controller. */
function start(count: number): ClusterFixture {
  const stores = Array.from({ length: count }, (_, at) => `s${at + 1}`);
  const cluster = ClusterFixture.start({ count, shardCount: 2, groups: [stores] });
  for (const gid of [0, 1]) if (cluster.leader(gid).id !== 's1') cluster.lead(gid, 's1');
  cluster.run(3_000);
  return cluster;
}

/** `1>2` drops the messages from s1 to s2, and `1-2` those in both directions. */
function cut(cluster: ClusterFixture, links: string): void {
  cluster.delayMs = (from, to) => {
    const [a, b] = [from, to].map((name) => /^s(\d)/.exec(name)?.[1]);
    return [`${a}>${b}`, `${a}-${b}`, `${b}-${a}`].some((link) => links.includes(link))
      ? Number.POSITIVE_INFINITY
      : 0.3;
  };
}

/** The status as one store sees it, which is what its console shows. */
function viewOf(cluster: ClusterFixture, storeId: string): StatusPage {
  const slot = cluster.client(cluster.store(storeId)).admin('status', { after: '' });
  cluster.until(() => slot.value !== undefined);
  return parseAdminResult('status', (slot.value as unknown as { result: never }).result);
}

test.each([
  ['a follower is cut off', 3, '3-1 3-2', 's3'],
  ['a follower cannot send', 3, '3>1 3>2', 's3'],
  ['a follower cannot receive', 3, '1>3 2>3', 's3'],
  ['a follower has one direction to each peer', 3, '1>3 3>2', 's3'],
  ['the leader is cut off', 3, '1-2 1-3', 's1'],
  ['two stores are cut off together', 5, '4-1 4-2 4-3 5-1 5-2 5-3', 's5'],
  ['the leader is three links away', 5, '5-1 5-2 5-3 4-1', 's5'],
])('the status agrees with writes while %s', (_, count, links, asked) =>
  start(count).drive(async (cluster) => {
    cut(cluster, links);
    // Before and after the stores close their silent connections.
    for (const waitMs of [4_000, 14_000]) {
      cluster.run(waitMs);
      await using writer = await cluster.connect(undefined, 's2');
      await writer.put('key', 'value');
      await using db = await cluster.connect(undefined, asked);
      const statuses = await Promise.all(cluster.stores.map(() => db.admin.status()));
      for (const { health, headline, groups } of statuses) {
        expect(headline).toContain('all 2 shards are served');
        expect(health).not.toBe('unavailable');
        expect(groups[1]?.leader).toBe(cluster.leader(1).id);
      }
    }
  }),
);

test('a store finds the only peer that reaches the leader', () => {
  const cluster = start(5);
  cut(cluster, '5-1 2-1 3-1');
  expect(viewOf(cluster, 's5').stores.filter(({ up }) => !up)).toEqual([]);
});

test.each(['s1', 's3'])('%s says that its view is partial when it reaches no quorum', (asked) => {
  const cluster = start(3);
  cut(cluster, '1-2 1-3 2-3');
  cluster.run(4_000);
  const { health, headline } = viewOf(cluster, asked);
  expect(headline).toContain(
    `2 of 2 shards are not served (as seen from store ${asked}, which may be cut off)`,
  );
  expect(health).toBe('unavailable');
});

test('a lost quorum is reported within the timeout, also if the other stores hang', () =>
  start(3).drive(async (cluster) => {
    cluster.block(/^s[23]/, /./);
    cluster.run(4_000);
    const db = await cluster.connect();
    const startMs = cluster.time.monoMs();
    expect((await db.admin.status({ timeout: 2_000 })).health).toBe('unavailable');
    expect(cluster.time.monoMs() - startMs).toBeLessThan(2_100);
  }));
