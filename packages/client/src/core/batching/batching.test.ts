import { BatchStatus, Flag } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { Harness } from '../../testing/harness.ts';

/** Counts of commands per frame, in the order of arrival. */
function sizes(harness: Harness, gid?: number): number[] {
  return harness.cluster.writes
    .filter((seen) => gid === undefined || seen.gid === gid)
    .map((seen) => seen.commands.length);
}

test('writes of one turn share one frame per group', () => {
  const harness = new Harness().warm();
  const writes = Array.from({ length: 40 }, (_, at) => harness.write(`key${at}`));
  expect(harness.cluster.writes).toEqual([]);
  harness.time.advance(10);
  expect(writes.map((write) => write.end)).toEqual(writes.map(() => 'ok'));
  expect(harness.cluster.writes.map((seen) => seen.gid).sort()).toEqual([1, 2]);
  expect(sizes(harness).reduce((sum, size) => sum + size)).toBe(40);
});

test('reads of one turn share one frame per group and level', () => {
  const harness = new Harness().warm();
  for (let at = 0; at < 30; at++) {
    harness.get(`key${at}`);
    harness.get(`key${at}`, { level: 1 });
    harness.get(`key${at}`, { level: 2, maxAgeMs: 500 });
  }
  harness.time.advance(10);
  const frames = harness.cluster.reads.map((seen) => `${seen.gid} ${seen.head.level} ${seen.head.maxAgeMs}`);
  expect(frames.sort()).toEqual(['1 0 0', '1 1 0', '1 2 500', '2 0 0', '2 1 0', '2 2 500']);
});

test('a batch respects its command and byte limits', () => {
  const harness = new Harness({ groups: [1], batchCommandsMax: 10 }).warm();
  for (let at = 0; at < 35; at++) harness.write(`key${at}`);
  harness.time.advance(50);
  expect(sizes(harness)).toEqual([10, 10, 10, 5]);

  const small = new Harness({ groups: [1], batchBytesMax: 10_000 }).warm();
  for (let at = 0; at < 8; at++) small.write(`key${at}`, { value: new Uint8Array(3000) });
  small.time.advance(50);
  expect(sizes(small)).toEqual([3, 3, 2]);
  for (const seen of small.cluster.writes) expect(seen.bytes).toBeLessThanOrEqual(10_000);
});

test('a command larger than the batch limit is sent alone', () => {
  const harness = new Harness({ groups: [1], batchBytesMax: 10_000 }).warm();
  const writes = [100, 1_048_576, 100].map((size, at) =>
    harness.write(`key${at}`, { value: new Uint8Array(size) }),
  );
  harness.time.advance(50);
  expect(sizes(harness)).toEqual([1, 1, 1]);
  expect(writes.map((write) => write.end)).toEqual(['ok', 'ok', 'ok']);
});

test('the minimum batch size grows with the number of batches in flight', () => {
  const harness = new Harness({ groups: [1] }).warm();
  for (let turn = 0; turn < 100; turn++) {
    harness.write(`key${turn}`);
    harness.time.advance(0.01);
  }
  expect(harness.time.monoMs()).toBeGreaterThan(0);
  harness.time.advance(50);
  expect(sizes(harness).slice(0, 7)).toEqual([1, 1, 2, 4, 8, 16, 32]);
  expect(sizes(harness).reduce((sum, size) => sum + size)).toBe(100);
});

test.each([
  [30, [1, 1, 2, 1]],
  [32, [1, 4]],
])(
  'with batches of %i groups in flight to a store, further writes of one form batches of %j',
  (count, expected) => {
    const groups = Array.from({ length: count }, (_, at) => at + 1);
    const harness = new Harness({ groups, shards: count }, ({ leaders }) => {
      for (const gid of groups) leaders.set(gid, 's1');
    }).warm();
    const { cluster, time } = harness;
    for (let shard = 0; shard < count; shard++) harness.write(cluster.keyIn(shard));
    for (let turn = 0; turn < 4; turn++) {
      time.advance(0.01);
      harness.write(cluster.keyIn(0));
    }
    time.advance(50);
    expect(sizes(harness, cluster.shards[0]?.owner)).toEqual(expected);
  },
);

test('in-flight batches per group are limited', () => {
  const harness = new Harness({ groups: [1], batchesInFlightMax: 3, batchCommandsMax: 5 }).warm();
  for (const store of harness.cluster.stores.values()) store.script = () => 'ignore';
  for (let at = 0; at < 100; at++) harness.write(`key${at}`);
  harness.time.advance(100);
  expect(sizes(harness)).toEqual([5, 5, 5]);
});

test('after an overload the window restarts at one batch and grows by one per round', () => {
  const harness = new Harness({ groups: [1], batchesInFlightMax: 4, batchCommandsMax: 10 }).warm();
  const { cluster } = harness;
  for (const store of cluster.stores.values()) {
    store.script = () => (cluster.writes.length <= 4 ? { wait: BatchStatus.overloaded, ms: 20 } : 'serve');
  }
  for (let at = 0; at < 200; at++) harness.write(`key${at}`);
  harness.time.advance(2_000);
  const rounds = [...Map.groupBy(cluster.writes, ({ atMs }) => atMs).values()].map(({ length }) => length);
  expect(rounds).toEqual([4, 1, 2, 3, 4, 4, 4, 2]);
});

test('a leader change resets the congestion window', () => {
  const harness = new Harness({ groups: [1], batchesInFlightMax: 4, batchCommandsMax: 10 }).warm();
  const { cluster } = harness;
  cluster.store('s1').script = () => {
    if (cluster.writes.length <= 4) return { wait: BatchStatus.overloaded, ms: 20 };
    cluster.leaders.set(1, 's3');
    return { notLeader: 's3' };
  };
  for (let at = 0; at < 80; at++) harness.write(`key${at}`);
  harness.time.advance(2_000);
  const rounds = [...Map.groupBy(cluster.writes, ({ atMs }) => atMs).values()].map(({ length }) => length);
  // One batch is redirected, and one confirms the new leader.
  expect(rounds).toEqual([4, 1, 1, 4, 3]);
});

test('operations beyond the connection limit wait for replies', () => {
  const harness = new Harness({ groups: [1], inFlightMax: 20, batchCommandsMax: 8 }).warm();
  const writes = Array.from({ length: 100 }, (_, at) => harness.write(`key${at}`));
  harness.time.advance(1.5);
  expect(sizes(harness)).toEqual([8, 8, 4]);
  harness.time.advance(100);
  expect(writes.every((write) => write.end === 'ok')).toBe(true);
});

test('writers that saturate a connection do not starve a read', () => {
  const harness = new Harness({ groups: [1], inFlightMax: 20 }).warm();
  const write = (): void => {
    harness.write('busy').onSettled = write;
  };
  for (let caller = 0; caller < 50; caller++) write();
  harness.time.advance(10);
  const read = harness.get('key');
  harness.time.advance(10);
  expect(read.end).toBe('absent');
});

test('a renewal does not wait for reads that fill the connection', () => {
  const harness = new Harness({ groups: [1], inFlightMax: 20 }).warm();
  const lease = harness.write('lease');
  harness.time.advance(10);
  const store = harness.cluster.store('s1');
  store.script = () => 'ignore';
  for (let at = 0; at < 20; at++) harness.get(`key${at}`);
  harness.time.advance(10);
  store.script = () => 'serve';
  const put = harness.write('key');
  const renewal = harness.write('lease', {
    flags: Flag.ifVersion | Flag.ttl,
    version: (lease.result as { version: number }).version,
    ttl: 5_000,
  });
  harness.time.advance(10);
  expect([put.end, renewal.end]).toEqual(['open', 'ok']);
});

test('large writes wait for the send buffer to drain', () => {
  const harness = new Harness({ groups: [1, 2] }).warm();
  const value = new Uint8Array(1024 * 1024);
  const writes = Array.from({ length: 60 }, (_, at) => harness.write(`key${at}`, { value }));
  harness.time.advance(200);
  expect(writes.filter((write) => write.end === 'ok').length).toBe(60);
  // A connection dropped for buffer overflow would have been redialled.
  expect(harness.network.dials.length).toBe(new Set(harness.network.dials).size);
});

test('a client at capacity rejects operations immediately', () => {
  const harness = new Harness({ operationsMax: 10 }).connect();
  const writes = Array.from({ length: 12 }, (_, at) => harness.write(`key${at}`));
  expect(writes.slice(10).map((write) => write.end)).toEqual([
    'overloaded/not-applied',
    'overloaded/not-applied',
  ]);
  harness.time.advance(2000);
  expect(writes.slice(0, 10).every((write) => write.end === 'ok')).toBe(true);
  expect(harness.core.openOperations).toBe(0);
});

test('each frame carries the remaining time', () => {
  const harness = new Harness({ groups: [1] }).warm();
  harness.write('a', {}, 1500);
  harness.write('b', {}, 700);
  harness.time.advance(10);
  expect(harness.cluster.writes[0]?.timeLeftMs).toBe(1500);
});

test('one small batch probes for the leader before the rest is sent', () => {
  const harness = new Harness({ groups: [1] }).connect();
  for (let at = 0; at < 500; at++) harness.write(`key${at}`);
  harness.time.advance(1000);
  const served = harness.cluster.writes
    .filter((seen) => seen.store === 's1')
    .map((seen) => seen.commands.length);
  expect(served[0]).toBe(64);
  expect(served.reduce((sum, size) => sum + size)).toBe(500);
  expect(harness.duplicates()).toEqual([]);
});

test('many keys are read with one frame per group, in the order of the keys', () => {
  const harness = new Harness().warm();
  harness.fill(['a', 'c', 'e']);
  const all = harness.getMany(['e', 'b', 'a', 'e']);
  harness.time.advance(10);
  expect(all.failure).toBeUndefined();
  expect(all.results.map((result) => result?.status)).toEqual([14, 15, 14, 14]);
  expect(harness.cluster.reads.length).toBeLessThanOrEqual(2);
});
