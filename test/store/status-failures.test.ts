import { parseAdminResult, type StatusPage } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { Bench } from './bench.ts';
import { MoveBench } from './moves-bench.ts';

function status(bench: Bench, storeId = 's1'): StatusPage {
  const slot = bench.client(bench.store(storeId)).admin('status', { after: '' });
  bench.until(() => slot.value !== undefined);
  return parseAdminResult('status', (slot.value as unknown as { result: never }).result);
}

function loseDisks(bench: Bench, ...storeIds: readonly string[]): void {
  for (const id of storeIds) bench.store(id).wipe();
  for (const id of storeIds) bench.store(id).start();
  bench.run(10_000);
}

test.each(['s1', 's2'])('%s reports that the disks of a quorum are lost', (asked) => {
  const bench = new Bench().serving();
  loseDisks(bench, 's2', 's3');
  const { health, problems } = status(bench, asked);
  expect(health).toBe('unavailable');
  expect(problems.map(({ what }) => what)).toEqual([
    'the controller group has lost the disks of a quorum',
    'group 1 has lost the disks of a quorum',
  ]);
  expect(problems[1]?.evidence).toBe('2 of its 3 replicas restarted with an empty data directory: s2 and s3');
  expect(problems[1]?.next).toMatch(
    /^waiting will not help.*keep the data of s1.*docs\/operations\/lost-quorum.md$/,
  );
});

test('a data group that lost its quorum is reported while the controller has one', () => {
  const bench = new Bench({ count: 5 }).bootstrap();
  bench.run(3_000);
  bench.client().admin('join', { requestId: 'j1', groups: [{ gid: 1, stores: ['s1', 's4', 's5'] }] });
  bench.run(5_000);
  loseDisks(bench, 's4', 's5');
  const { groups, problems } = status(bench);
  expect(groups[0]?.leader).not.toBe('');
  expect(problems.map(({ what }) => what)).toEqual(['group 1 has lost the disks of a quorum']);
});

test('with one disk lost and one store down, the advice is to start that store', () => {
  const bench = new Bench().serving();
  bench.store('s3').crash();
  loseDisks(bench, 's2');
  expect(status(bench).problems[0]).toMatchObject({
    what: 'the controller group has no leader',
    next: 'start s3; if the disks are lost, follow docs/operations/lost-quorum.md',
  });
  bench.store('s3').start();
  bench.run(30_000);
  expect(status(bench).problems).toEqual([]);
});

test('log time ahead of the clocks is reported once, with its effect on TTLs, until the clocks catch up', () => {
  const bench = MoveBench.with({ count: 3, shardCount: 2 });
  bench.join([1, 's1', 's2', 's3']);
  bench.settled();
  for (const store of bench.stores) store.wallOffsetMs = 15_000;
  bench.run(10_000);
  bench.put('key', 'stamped while the clocks were ahead');
  for (const store of bench.stores) store.wallOffsetMs = 0;
  bench.run(10_000);
  const { health, problems } = status(bench);
  expect(health).toBe('healthy');
  expect(problems).toMatchObject([
    { what: 'log time is ahead of the clocks', evidence: expect.stringContaining('TTLs last 11 % longer') },
  ]);
  bench.run(45_000);
  expect(status(bench).problems).toEqual([]);
  expect(bench.store('s1').events.filter((line) => line.startsWith('log-time-ahead'))).toHaveLength(1);
});
