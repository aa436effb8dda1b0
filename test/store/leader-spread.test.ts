import { expect, test } from 'vitest';
import { Bench } from './bench.ts';

/** Creates five groups, including the controller group, on the same three stores. */
function fiveGroups(): Bench {
  const bench = new Bench().serving();
  const stores = ['s1', 's2', 's3'];
  const groups = [2, 3, 4].map((gid) => ({ gid, stores }));
  const joined = bench.client().admin('join', { requestId: 'more', groups });
  bench.until(() => joined.value !== undefined);
  for (const gid of [2, 3, 4]) bench.leader(gid);
  return bench;
}

const ids = ['s1', 's2', 's3'];
/** Ten minutes as leader, and then half a minute for each group. */
const BALANCE_MS = 780_000;

/** Groups that the store leads. */
function ledBy(bench: Bench, id: string): number[] {
  const replicas = [...bench.store(id).node.host.replicas()];
  return replicas.filter((replica) => replica.isServing).map((replica) => replica.group.gid);
}

function counts(bench: Bench): number[] {
  return ids.map((id) => ledBy(bench, id).length).sort();
}

test('leaders that start on one store are eventually balanced across all stores', () => {
  const bench = fiveGroups();
  expect(Math.max(...counts(bench))).toBeGreaterThan(2);
  bench.run(BALANCE_MS);
  expect(counts(bench)).toEqual([1, 2, 2]);
});

test('a manually chosen leader stays for at least ten minutes', () => {
  const bench = fiveGroups();
  bench.run(BALANCE_MS);
  const one = ids.find((id) => ledBy(bench, id).length === 1) as string;
  const two = ids.find((id) => ledBy(bench, id).length === 2) as string;
  const gid = ledBy(bench, two)[0] as number;
  const params = { requestId: 'by hand', gid, store: one };
  const moved = bench.client(bench.store(two)).admin('transferLeader', params);
  bench.until(() => moved.value !== undefined);
  bench.run(590_000);
  expect(bench.leader(gid).id).toBe(one);
});
