import { Status, sessionOpenedAt } from '@flotilla/wire';
import { expect, test, vi } from 'vitest';
import { MoveBench } from './moves-bench.ts';

// These tests run whole clusters, which is slow on a busy machine.
vi.setConfig({ testTimeout: 60_000 });

const HOUR_MS = 3_600_000;

function oneGroup(): MoveBench {
  const bench = MoveBench.with({ count: 3, shardCount: 2 });
  bench.join([1, 's1', 's2', 's3']);
  bench.settled();
  return bench;
}

test('writes succeed after clocks that were all ahead are corrected', () => {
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
  // Log time keeps advancing, so records still expire.
  bench.run(3_000);
  expect(bench.get('a')).toBeUndefined();
});

test('the log time of a quiesced group still counts after a clock correction', () => {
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

test('two stores with clock skew do not transfer leadership back and forth', () => {
  const bench = MoveBench.with({ count: 6, shardCount: 2 });
  bench.join([1, 's1', 's2', 's3']);
  bench.settled();
  for (const id of ['s1', 's2']) bench.store(id).wallOffsetMs = -HOUR_MS;
  bench.store('s3').crash();
  bench.run(10_000);
  expect(bench.leader(1).node.host.replica(1)?.raft.term).toBeLessThan(10);
});

test('a store with large clock skew transfers leadership and opens no sessions', () => {
  const bench = oneGroup();
  const wrong = bench.leader(1);
  wrong.wallOffsetMs = -HOUR_MS;
  bench.until(() => bench.leader(1) !== wrong, 10_000);
  expect(wrong.events.filter((line) => line.startsWith('clock-off'))).toHaveLength(1);
  bench.dismissClient();
  expect(bench.put('a', 'b').status).toBe(Status.ok);
});

test('a store that starts with large clock skew opens no session before it detects the skew', () => {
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

test('a store that reaches no peer at startup uses its own clock after a second', () => {
  const bench = oneGroup();
  for (const store of bench.stores) store.crash();
  bench.store('s2').start();
  bench.run(900);
  expect(bench.client(bench.store('s2')).session.length).toBe(0);
  bench.run(200);
  expect(bench.client(bench.store('s2')).session.length).toBeGreaterThan(0);
});
