import { expect, test } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';

/** Creates five groups, including the controller group, on the same three stores. */
function fiveGroups(): ClusterFixture {
  const cluster = new ClusterFixture().serving();
  const stores = ['s1', 's2', 's3'];
  const groups = [2, 3, 4].map((gid) => ({ gid, stores }));
  const joined = cluster.client().admin('join', { requestId: 'more', groups });
  cluster.until(() => joined.value !== undefined);
  for (const gid of [2, 3, 4]) cluster.leader(gid);
  return cluster;
}

const ids = ['s1', 's2', 's3'];
const BALANCE_MS = 60_000;

/** Groups that the store leads. */
function ledBy(cluster: ClusterFixture, id: string): number[] {
  const replicas = [...cluster.store(id).node.host.replicas()];
  return replicas.filter((replica) => replica.isServing).map((replica) => replica.group.gid);
}

function counts(cluster: ClusterFixture): number[] {
  return ids.map((id) => ledBy(cluster, id).length).sort();
}

test('leaders that start on one store are spread within a minute', () => {
  const cluster = fiveGroups();
  expect(Math.max(...counts(cluster))).toBeGreaterThan(2);
  cluster.run(BALANCE_MS);
  expect(counts(cluster)).toEqual([1, 2, 2]);
});

test('a manually chosen leader stays for at least ten minutes', () => {
  const cluster = fiveGroups();
  cluster.run(BALANCE_MS);
  const one = ids.find((id) => ledBy(cluster, id).length === 1) as string;
  const two = ids.find((id) => ledBy(cluster, id).length === 2) as string;
  const gid = ledBy(cluster, two)[0] as number;
  const params = { requestId: 'by hand', gid, store: one };
  const moved = cluster.client(cluster.store(two)).admin('transferLeader', params);
  cluster.until(() => moved.value !== undefined);
  cluster.run(590_000);
  expect(cluster.leader(gid).id).toBe(one);
});

test.each([2_000, 25_000])(
  'leaders are even within a minute of a rolling restart with pauses of %i ms',
  (pauseMs) => {
    const cluster = fiveGroups();
    cluster.run(BALANCE_MS);
    for (const store of cluster.stores) {
      cluster.run(pauseMs);
      let isDrained = false;
      store.node.drain(5_000, () => {
        isDrained = true;
      });
      cluster.until(() => isDrained);
      store.crash();
      cluster.fill(Array.from({ length: 50 }, (_, at) => [`key ${at}`, store.id]));
      store.start();
      cluster.until(() => store.node.readiness().ready);
    }
    expect(ledBy(cluster, 's3')).toEqual([]);
    cluster.run(BALANCE_MS);
    expect(counts(cluster)).toEqual([1, 2, 2]);
    const elections = cluster.lines('leader-elected').length;
    cluster.run(BALANCE_MS);
    expect(cluster.lines('leader-elected')).toHaveLength(elections);
  },
);
