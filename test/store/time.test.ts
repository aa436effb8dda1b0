import { Status, sessionOpenedAt } from '@flotilla/wire';
import { expect, test, vi } from 'vitest';
import { MoveBench } from './moves-bench.ts';

// Whole clusters, on machines that do other things as well.
vi.setConfig({ testTimeout: 60_000 });

const HOUR_MS = 3_600_000;

function oneGroup(): MoveBench {
  const bench = MoveBench.with({ count: 3, shardCount: 2 });
  bench.join([1, 's1', 's2', 's3']);
  bench.settled();
  return bench;
}

test('clocks that were ahead together and were put right keep nobody from writing', () => {
  const bench = oneGroup();
  for (const store of bench.stores) store.wallOffsetMs = 2 * HOUR_MS;
  bench.run(3_000);
  expect(bench.put('a', 'while they were ahead').status).toBe(Status.ok);
  for (const store of bench.stores) store.wallOffsetMs = 0;
  bench.run(3_000);
  bench.dismissClient();
  const before = bench.time.monoMs();
  expect(bench.put('a', 'afterwards', 1_000).status).toBe(Status.ok);
  expect(bench.time.monoMs() - before).toBeLessThan(1_000);
  // Time in the logs goes on, and with it what is to expire.
  bench.run(3_000);
  expect(bench.get('a')).toBeUndefined();
});

test('the time of a group that has quiesced still counts when a clock is put right', () => {
  // Among several stores the correction itself would wake the group.
  const bench = MoveBench.with({ count: 1, shardCount: 2 });
  bench.join([1, 's1']);
  bench.settled();
  const store = bench.store('s1');
  store.wallOffsetMs = 2 * HOUR_MS;
  bench.run(3_000);
  bench.put('a', 'while it was ahead');
  bench.run(10_000);
  store.wallOffsetMs = 0;
  bench.run(3_000);
  expect(store.node.host.replica(1)?.quiet.isQuiesced).toBe(true);
  expect(sessionOpenedAt(bench.client(store).session)).toBeGreaterThan(bench.time.wallMs() + HOUR_MS);
});

test('two stores whose clocks are off do not hand a leadership to and fro', () => {
  const bench = MoveBench.with({ count: 6, shardCount: 2 });
  bench.join([1, 's1', 's2', 's3']);
  bench.settled();
  for (const id of ['s1', 's2']) bench.store(id).wallOffsetMs = -HOUR_MS;
  bench.store('s3').crash();
  bench.run(10_000);
  expect(bench.leader(1).node.host.replica(1)?.raft.term).toBeLessThan(10);
});

test('a store whose clock is far off hands over what it leads, and opens no sessions', () => {
  const bench = oneGroup();
  const wrong = bench.leader(1);
  wrong.wallOffsetMs = -HOUR_MS;
  bench.until(() => bench.leader(1) !== wrong, 10_000);
  expect(wrong.events.filter((line) => line.startsWith('clock-off'))).toHaveLength(1);
  bench.dismissClient();
  expect(bench.put('a', 'b').status).toBe(Status.ok);
});

test('a store that starts with such a clock opens none before it knows', () => {
  const bench = oneGroup();
  const wrong = bench.store('s2');
  wrong.crash();
  wrong.wallOffsetMs = HOUR_MS;
  wrong.start();
  for (let ms = 0; ms < 1_500; ms += 20) {
    expect(bench.client(bench.store('s2')).session.length).toBe(0);
    bench.run(20);
  }
});

test('one that starts and meets nobody goes by its own clock after a second', () => {
  const bench = oneGroup();
  for (const store of bench.stores) store.crash();
  bench.store('s2').start();
  bench.run(900);
  expect(bench.client(bench.store('s2')).session.length).toBe(0);
  bench.run(200);
  expect(bench.client(bench.store('s2')).session.length).toBeGreaterThan(0);
});
