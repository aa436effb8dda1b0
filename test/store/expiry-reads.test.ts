import { Db } from '@flotilla/client';
import {
  type BatchReply,
  BatchStatus,
  EntryBody,
  entryFormats,
  ReadLevel,
  readEntryHead,
  readResult,
  Status,
} from '@flotilla/wire';
import { expect, test, vi } from 'vitest';
import type { BenchStore } from './bench.ts';
import { MoveBench } from './moves-bench.ts';

// Reads and conditions right after a TTL has passed on the leader's clock, before the leader's next tick.

// These tests run whole clusters, which is slow on a busy machine.
vi.setConfig({ testTimeout: 60_000 });

const KEY = 'brief';

class Cluster {
  readonly bench = new MoveBench({ count: 3, shardCount: 4 });
  readonly db: Db;
  timeEntries = 0;

  constructor(format: number = entryFormats.max) {
    const { bench } = this;
    for (const store of bench.stores) store.formatMax = format;
    bench.bootstrap();
    bench.until(() => bench.config.stores.length === bench.stores.length);
    bench.join([1, 's1', 's2', 's3']);
    bench.settled();
    this.db = new Db(bench.core);
    bench.onApplied = (_, { group, isLeader }, { data }) => {
      if (group.gid === 1 && isLeader && data.length > 0 && readEntryHead(data).kind === EntryBody.time)
        this.timeEntries++;
    };
  }

  get followers(): readonly BenchStore[] {
    const leader = this.bench.leader(1);
    return this.bench.stores.filter((store) => store !== leader);
  }

  /** Writes the key and runs until its TTL has just passed. Returns the expiry time. */
  expire(ttl = 120): number {
    const { bench } = this;
    bench.put(KEY, 'old', ttl);
    const leader = bench.leader(1);
    const expiresAt = (bench.dataGroup(leader, 1)?.lastStamp ?? 0) + ttl;
    bench.run(expiresAt - bench.time.wallMs() - leader.wallOffsetMs + 0.01);
    expect(this.timeEntries).toBe(0);
    return expiresAt;
  }

  /** Runs until the call has ended. Returns its result and its duration. */
  async timed<T>(call: Promise<T>): Promise<[T, number]> {
    const { time } = this.bench;
    const from = time.monoMs();
    let isOpen = true;
    const ended = call.finally(() => {
      isOpen = false;
    });
    for (;;) {
      await new Promise(setImmediate);
      if (!isOpen) return [await ended, time.monoMs() - from];
      time.runNext();
    }
  }

  /** Sends a follower read to the store. Returns the status of its result and its duration. */
  readAt(store: BenchStore): () => [number | undefined, number] {
    const { bench } = this;
    const client = bench.client(store);
    return () => {
      const request = client.get(KEY, bench.shardCount, { level: ReadLevel.follower });
      const ms = bench.until(() => client.batches.has(request));
      return [statusOf(client.batches.get(request)), ms];
    };
  }
}

async function isEmpty(records: AsyncIterable<unknown>): Promise<boolean> {
  for await (const _ of records) return false;
  return true;
}

const isAbsent: Record<string, (db: Db) => Promise<boolean>> = {
  get: async (db) => (await db.get(KEY)) === undefined,
  getMany: async (db) => (await db.getMany(['other', KEY]))[1] === undefined,
  ttl: async (db) => (await db.ttl(KEY)) === undefined,
  'a merged scan': (db) => isEmpty(db.scan({ limit: 5 })),
  'a reverse scan': (db) => isEmpty(db.scan({ reverse: true })),
  count: async (db) => (await db.count({})) === 0,
  'a transaction': (db) => db.transaction(async (tx) => (await tx.get(KEY)) === undefined),
  'a scan in a transaction': (db) => db.transaction((tx) => isEmpty(tx.scan({}))),
  'a condition': async (db) => (await db.put(KEY, 'new', { ifAbsent: true })).version > 0,
};

test.each(Object.entries(isAbsent))(
  '%s does not see an expired record of a quiesced group',
  async (_, look) => {
    const cluster = new Cluster();
    const expiresAt = cluster.expire(7_020);
    expect(cluster.bench.leader(1).node.host.replica(1)?.quiet.isQuiesced).toBe(true);
    const [absent, ms] = await cluster.timed(look(cluster.db));
    expect(absent).toBe(true);
    const { bench } = cluster;
    expect(bench.dataGroup(bench.leader(1), 1)?.lastStamp).toBeGreaterThanOrEqual(expiresAt);
    expect(ms).toBeLessThan(10);
  },
);

test('a hundred callers on one expired key share one entry', () => {
  const cluster = new Cluster();
  const { bench } = cluster;
  const clients = Array.from({ length: 100 }, () => bench.client(bench.leader(1)));
  cluster.expire();
  const requests = clients.map((client) => {
    bench.run(0.02);
    return client.get(KEY, bench.shardCount);
  });
  bench.run(3);
  const statuses = clients.map(({ batches }, at) => statusOf(batches.get(requests[at] as number)));
  expect(statuses).toEqual(Array(100).fill(Status.absent));
  bench.run(1_000);
  expect(cluster.timeEntries).toBe(1);
});

test('a read of another key and a stale read need no entry', async () => {
  const cluster = new Cluster();
  cluster.bench.put('other', 'live', 60_000);
  cluster.expire();
  const { db } = cluster;
  const [records] = await cluster.timed(Promise.all([db.get('other'), db.get(KEY, { read: 'stale' })]));
  cluster.bench.run(3);
  expect([records.map((record) => record?.text()), cluster.timeEntries]).toEqual([['live', 'old'], 0]);
});

test('a scan finishes while records expire faster than entries commit', async () => {
  const cluster = new Cluster();
  const { bench, db } = cluster;
  await cluster.timed(
    Promise.all(Array.from({ length: 500 }, (_, at) => db.put(`k${at}`, '', { ttl: at + 1 }))),
  );
  for (const store of bench.stores) store.diskMs = 5;
  const [count, ms] = await cluster.timed(db.count({}));
  expect(count).toBeGreaterThan(450);
  expect(ms).toBeLessThan(30);
});

test('full disks do not block a read of an expired record', async () => {
  const cluster = new Cluster();
  const { bench } = cluster;
  bench.time.set(100, () => {
    for (const store of bench.stores) store.freeBytes = 1_000_000;
  });
  cluster.expire(4_020);
  expect(bench.leader(1).node.host.isShortOfRoom).toBe(true);
  const [record, ms] = await cluster.timed(cluster.db.get(KEY));
  expect([record, ms < 10]).toEqual([undefined, true]);
});

test('a follower with a slower clock does not serve an expired record', () => {
  const cluster = new Cluster();
  const follower = cluster.followers[0] as BenchStore;
  follower.wallOffsetMs = -1_500;
  const read = cluster.readAt(follower);
  cluster.expire();
  const [status, ms] = read();
  expect([status, ms < 110]).toEqual([Status.absent, true]);
});

test('a follower with a faster clock serves a live record without delay', () => {
  const cluster = new Cluster();
  const follower = cluster.followers[0] as BenchStore;
  follower.wallOffsetMs = 1_500;
  cluster.bench.put(KEY, 'live', 1_000);
  const [status, ms] = cluster.readAt(follower)();
  expect([status, ms < 5]).toEqual([Status.record, true]);
});

test.each<[string, (bench: MoveBench) => void]>([
  ['a failover', (bench) => bench.leader(1).crash()],
  [
    'a restart of all stores',
    (bench) => {
      for (const store of bench.stores) store.crash();
      for (const store of bench.stores) store.start();
    },
  ],
  [
    'a move',
    (bench) => {
      bench.admin('leave', { requestId: bench.core.requestId(), plan: false, gids: [1] });
      bench.settled();
    },
  ],
])('a record that was read as expired does not return after %s with slower clocks', (fault, cause) => {
  const cluster = new Cluster();
  const { bench } = cluster;
  // Longer than the fault, during which log time continues from the write.
  cluster.expire(4_020);
  expect(bench.get(KEY)).toBeUndefined();
  for (const store of bench.stores) store.wallOffsetMs = -60_000;
  if (fault === 'a move') bench.join([2, 's1', 's2', 's3']);
  cause(bench);
  expect(bench.get(KEY)).toBeUndefined();
});

test('a read does not report an expiry that its leader cannot commit', () => {
  const cluster = new Cluster();
  const { bench, followers } = cluster;
  const leader = bench.leader(1);
  const client = bench.client(leader);
  for (const store of followers) store.wallOffsetMs = -1_800;
  cluster.expire();
  bench.delayMs = (from, to) => (from === leader.id && !to.startsWith('client') ? 5_000 : 0.3);
  const request = client.get(KEY, bench.shardCount);
  bench.run(20);
  expect(client.batches.has(request)).toBe(false);
  bench.until(() => client.batches.has(request));
  expect(client.batches.get(request)?.status).not.toBe(BatchStatus.results);
});

test('a waiting read returns the record if the clock of the leader steps back', () => {
  const cluster = new Cluster();
  const { bench } = cluster;
  const read = cluster.readAt(cluster.followers[0] as BenchStore);
  cluster.expire();
  bench.time.set(3, () => {
    bench.leader(1).wallOffsetMs = -1_500;
  });
  const [status, ms] = read();
  expect([status, ms < 200]).toEqual([Status.record, true]);
});

test('a lock waiter acquires the lock within a tick of its expiry', async () => {
  const cluster = new Cluster();
  cluster.bench.put('flotilla/lock/job', 'of a dead holder', 2_320);
  const [, ms] = await cluster.timed(cluster.db.lock('job', { ttl: 2_000 }));
  expect(ms).toBeGreaterThan(2_300);
  expect(ms).toBeLessThan(2_380);
});

test.each([2, 3])('transactions that read expired keys do not deadlock in format %i', async (format) => {
  const cluster = new Cluster(format);
  const { bench, db } = cluster;
  bench.join([2, 's1', 's2', 's3']);
  bench.settled();
  const keysOf = (gid: number) =>
    bench.keys(
      bench.config.shards.findIndex(({ owner }) => owner === gid),
      5,
    );
  const [[a = '', ...left], [b = '', ...right]] = [keysOf(1), keysOf(2)];
  /** Eight callers that only share the keys that they read. */
  const overlap = () =>
    Promise.all(
      [...left, ...right].map(async (own) => {
        for (let round = 0; round < 10; round++) {
          await db.transaction(async (tx) => {
            await tx.getMany([a, b]);
            tx.put(own, 'x');
          });
        }
      }),
    );
  const [, absentMs] = await cluster.timed(overlap());
  await cluster.timed(Promise.all([a, b].map((key) => db.put(key, 'old', { ttl: 1 }))));
  await cluster.timed(Promise.all([left, right].map(([key = '']) => db.put(key, 'advances the log time'))));
  const [, expiredMs] = await cluster.timed(overlap());
  expect(bench.dataGroup(bench.leader(1), 1)?.format).toBe(format);
  expect(expiredMs).toBeLessThan(format === 2 ? 500 : 1.5 * absentMs);
});

function statusOf(reply: BatchReply | undefined): number | undefined {
  return reply?.status === BatchStatus.results ? readResult(reply.results).status : undefined;
}
