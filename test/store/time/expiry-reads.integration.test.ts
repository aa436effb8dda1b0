import { Db } from '@flotilla/client';
import {
  type BatchReply,
  BatchStatus,
  EntryBody,
  ReadLevel,
  readEntryHead,
  readResult,
  Status,
} from '@flotilla/wire';
import { expect, test } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';
import type { StoreFixture } from '../../support/store/store.ts';

// Reads and conditions right after a TTL has passed on the leader's clock, before the leader's next tick.

const KEY = 'brief';

class Scenario {
  readonly cluster = new ClusterFixture({ count: 3, shardCount: 4 });
  readonly db: Db;
  timeEntries = 0;

  constructor() {
    const { cluster } = this;
    cluster.bootstrap();
    cluster.until(() => cluster.config.stores.length === cluster.stores.length);
    cluster.join([1, 's1', 's2', 's3']);
    cluster.settled();
    this.db = new Db(cluster.core);
    cluster.onApplied = (_, { group, isLeader }, { data }) => {
      if (group.gid === 1 && isLeader && data.length > 0 && readEntryHead(data).kind === EntryBody.time)
        this.timeEntries++;
    };
  }

  get followers(): readonly StoreFixture[] {
    const leader = this.cluster.leader(1);
    return this.cluster.stores.filter((store) => store !== leader);
  }

  /** Writes the key and runs until its TTL has just passed. Returns the expiry time. */
  expire(ttl = 120): number {
    const { cluster } = this;
    cluster.put(KEY, 'old', ttl);
    const leader = cluster.leader(1);
    const expiresAt = (cluster.dataGroup(leader, 1)?.lastStamp ?? 0) + ttl;
    cluster.run(expiresAt - cluster.time.wallMs() - leader.wallOffsetMs + 0.01);
    expect(this.timeEntries).toBe(0);
    return expiresAt;
  }

  /** Runs until the call has ended. Returns its result and its duration. */
  async timed<T>(call: Promise<T>): Promise<[T, number]> {
    const { time } = this.cluster;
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
  readAt(store: StoreFixture): () => [number | undefined, number] {
    const { cluster } = this;
    const client = cluster.client(store);
    return () => {
      const request = client.get(KEY, cluster.shardCount, { level: ReadLevel.follower });
      const ms = cluster.until(() => client.batches.has(request));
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
    const scenario = new Scenario();
    const expiresAt = scenario.expire(7_020);
    expect(scenario.cluster.leader(1).node.host.replica(1)?.quiet.isQuiesced).toBe(true);
    const [absent, ms] = await scenario.timed(look(scenario.db));
    expect(absent).toBe(true);
    const { cluster } = scenario;
    expect(cluster.dataGroup(cluster.leader(1), 1)?.lastStamp).toBeGreaterThanOrEqual(expiresAt);
    expect(ms).toBeLessThan(10);
  },
);

test('a hundred callers on one expired key share one entry', () => {
  const scenario = new Scenario();
  const { cluster } = scenario;
  const clients = Array.from({ length: 100 }, () => cluster.client(cluster.leader(1)));
  scenario.expire();
  const requests = clients.map((client) => {
    cluster.run(0.02);
    return client.get(KEY, cluster.shardCount);
  });
  cluster.run(3);
  const statuses = clients.map(({ batches }, at) => statusOf(batches.get(requests[at] as number)));
  expect(statuses).toEqual(Array(100).fill(Status.absent));
  cluster.run(1_000);
  expect(scenario.timeEntries).toBe(1);
});

test('a read of another key and a stale read need no entry', async () => {
  const scenario = new Scenario();
  scenario.cluster.put('other', 'live', 60_000);
  scenario.expire();
  const { db } = scenario;
  const [records] = await scenario.timed(Promise.all([db.get('other'), db.get(KEY, { read: 'stale' })]));
  scenario.cluster.run(3);
  expect([records.map((record) => record?.text()), scenario.timeEntries]).toEqual([['live', 'old'], 0]);
});

test('a scan finishes while records expire faster than entries commit', async () => {
  const scenario = new Scenario();
  const { cluster, db } = scenario;
  await scenario.timed(
    Promise.all(Array.from({ length: 500 }, (_, at) => db.put(`k${at}`, '', { ttl: at + 1 }))),
  );
  for (const store of cluster.stores) store.diskMs = 5;
  const [count, ms] = await scenario.timed(db.count({}));
  expect(count).toBeGreaterThan(450);
  expect(ms).toBeLessThan(30);
});

test('full disks do not block a read of an expired record', async () => {
  const scenario = new Scenario();
  const { cluster } = scenario;
  cluster.time.set(100, () => {
    for (const store of cluster.stores) store.freeBytes = 1_000_000;
  });
  scenario.expire(4_020);
  expect(cluster.leader(1).node.host.isShortOfRoom).toBe(true);
  const [record, ms] = await scenario.timed(scenario.db.get(KEY));
  expect([record, ms < 10]).toEqual([undefined, true]);
});

test('a follower with a slower clock does not serve an expired record', () => {
  const scenario = new Scenario();
  const follower = scenario.followers[0] as StoreFixture;
  follower.wallOffsetMs = -1_500;
  const read = scenario.readAt(follower);
  scenario.expire();
  const [status, ms] = read();
  expect([status, ms < 110]).toEqual([Status.absent, true]);
});

test('a follower with a faster clock serves a live record without delay', () => {
  const scenario = new Scenario();
  const follower = scenario.followers[0] as StoreFixture;
  follower.wallOffsetMs = 1_500;
  scenario.cluster.put(KEY, 'live', 1_000);
  const [status, ms] = scenario.readAt(follower)();
  expect([status, ms < 5]).toEqual([Status.record, true]);
});

test.each<[string, (cluster: ClusterFixture) => void]>([
  ['a failover', (cluster) => cluster.leader(1).crash()],
  [
    'a restart of all stores',
    (cluster) => {
      for (const store of cluster.stores) store.crash();
      for (const store of cluster.stores) store.start();
    },
  ],
  [
    'a move',
    (cluster) => {
      cluster.admin('leave', { requestId: cluster.core.requestId(), plan: false, gids: [1] });
      cluster.settled();
    },
  ],
])('a record that was read as expired does not return after %s with slower clocks', (fault, cause) => {
  const scenario = new Scenario();
  const { cluster } = scenario;
  // Longer than the fault, during which log time continues from the write.
  scenario.expire(4_020);
  expect(cluster.get(KEY)).toBeUndefined();
  for (const store of cluster.stores) store.wallOffsetMs = -60_000;
  if (fault === 'a move') cluster.join([2, 's1', 's2', 's3']);
  cause(cluster);
  expect(cluster.get(KEY)).toBeUndefined();
});

test('a read does not report an expiry that its leader cannot commit', () => {
  const scenario = new Scenario();
  const { cluster, followers } = scenario;
  const leader = cluster.leader(1);
  const client = cluster.client(leader);
  for (const store of followers) store.wallOffsetMs = -1_800;
  scenario.expire();
  cluster.delayMs = (from, to) => (from === leader.id && !to.startsWith('client') ? 5_000 : 0.3);
  const request = client.get(KEY, cluster.shardCount);
  cluster.run(20);
  expect(client.batches.has(request)).toBe(false);
  cluster.until(() => client.batches.has(request));
  expect(client.batches.get(request)?.status).not.toBe(BatchStatus.results);
});

test('a waiting read returns the record if the clock of the leader steps back', () => {
  const scenario = new Scenario();
  const { cluster } = scenario;
  const read = scenario.readAt(scenario.followers[0] as StoreFixture);
  scenario.expire();
  cluster.time.set(3, () => {
    cluster.leader(1).wallOffsetMs = -1_500;
  });
  const [status, ms] = read();
  expect([status, ms < 200]).toEqual([Status.record, true]);
});

test('a lock waiter acquires the lock within a tick of its expiry', async () => {
  const scenario = new Scenario();
  scenario.cluster.put('flotilla/lock/job', 'of a dead holder', 2_320);
  const [, ms] = await scenario.timed(scenario.db.lock('job', { ttl: 2_000 }));
  expect(ms).toBeGreaterThan(2_300);
  expect(ms).toBeLessThan(2_380);
});

test('transactions that read expired keys do not deadlock', async () => {
  const scenario = new Scenario();
  const { cluster, db } = scenario;
  cluster.join([2, 's1', 's2', 's3']);
  cluster.settled();
  const keysOf = (gid: number) =>
    cluster.keys(
      cluster.config.shards.findIndex(({ owner }) => owner === gid),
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
  const [, absentMs] = await scenario.timed(overlap());
  await scenario.timed(Promise.all([a, b].map((key) => db.put(key, 'old', { ttl: 1 }))));
  await scenario.timed(Promise.all([left, right].map(([key = '']) => db.put(key, 'advances the log time'))));
  const [, expiredMs] = await scenario.timed(overlap());
  expect(expiredMs).toBeLessThan(1.5 * absentMs);
});

function statusOf(reply: BatchReply | undefined): number | undefined {
  return reply?.status === BatchStatus.results ? readResult(reply.results).status : undefined;
}
