import { must, utf8Encode } from '@flotilla/base';
import type { Db } from '@flotilla/client';
import { BatchStatus, FrameKind, KeyQueueMode, writeKeyQueueRequest } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';

// What transactions and locks make a store hold, beside a small memory bound. Group 1 is on s1, group 2 on s2 and group 3 on s3.

const BOUND_BYTES = 262_144;
const INTENT_SHARE = BOUND_BYTES / 8;
const WAITER_SHARE = BOUND_BYTES / 16;
const ttl = 30_000;

function smallStores(): ClusterFixture {
  const cluster = ClusterFixture.start({ shardCount: 6, groups: [['s1'], ['s2'], ['s3']] });
  for (const store of cluster.stores) {
    store.boundBytes = BOUND_BYTES;
    store.crash();
    store.start();
  }
  cluster.run(2_000);
  return cluster;
}

function withSmallStores(program: (db: Db, cluster: ClusterFixture) => Promise<void>): Promise<void> {
  return smallStores().drive(async (cluster) => {
    await program(await cluster.connect(), cluster);
    await sleep(cluster, 200);
    expect(cluster.store('s1').node.budgetsTaken()).toMatchObject({ lockBytes: 0, turnBytes: 0 });
    expect([intentBytes(cluster), group1(cluster).locks.memoryBytes]).toEqual([0, 0]);
  });
}

const sleep = ({ time }: ClusterFixture, ms: number): Promise<void> =>
  new Promise((resolve) => time.set(ms, resolve));
const group1 = (cluster: ClusterFixture) => must(cluster.dataGroup(cluster.store('s1'), 1), 'group 1');
const intentBytes = (cluster: ClusterFixture): number => group1(cluster).transactionMemory(0);
const shardsOf = ({ config }: ClusterFixture, gid: number): number[] =>
  config.shards.flatMap(({ owner }, shard) => (owner === gid ? [shard] : []));
const keysIn = (cluster: ClusterFixture, gid: number, count: number, prefix: string): string[] =>
  shardsOf(cluster, gid).flatMap((shard) => cluster.keys(shard, count / 2, prefix));

/** The shard of the increment is the home. */
function commit(db: Db, counter: string, keys: readonly string[], timeout: number): Promise<unknown> {
  const puts = keys.map((key) => ({ type: 'put', key, value: 'new' }) as const);
  return db.atomic({ writes: [{ type: 'increment', key: counter }, ...puts] }, { timeout });
}

test('the intents of a home without a quorum keep to their share, and leave room for other homes', () =>
  withSmallStores(async (db, cluster) => {
    const [lost, healthy] = [3, 2].map((gid) => keysIn(cluster, gid, 2, 'counter'));
    const [other = '', ...keys] = keysIn(cluster, 1, 60, 'key');
    await db.put(other, '');
    cluster.store('s3').crash();
    const failures: Promise<unknown>[] = [];
    for (const [at, key] of keys.entries()) {
      failures.push(commit(db, lost?.[at % 2] ?? '', [key], 1_000).catch((error) => error));
      await sleep(cluster, 10);
    }
    expect(String((await Promise.all(failures)).at(-1))).toContain('writes to the shard are throttled');
    expect(intentBytes(cluster)).toBeGreaterThan(INTENT_SHARE / 2);
    expect(intentBytes(cluster)).toBeLessThan(INTENT_SHARE);
    await commit(db, healthy?.[0] ?? '', [other], 1_000);
    cluster.store('s3').start();
    expect((await db.getMany(keys, { timeout: 20_000 })).filter(Boolean)).toEqual([]);
  }));

test('simultaneous transactions that each exceed the share commit in turn', () =>
  withSmallStores(async (db, cluster) => {
    const counters = keysIn(cluster, 2, 8, 'counter');
    const batches = counters.map((_, at) => keysIn(cluster, 1, 80, `${at}`.padEnd(500)));
    let [peakBytes, isDone] = [0, false];
    const commits = Promise.all(
      counters.map((counter, at) => commit(db, counter, batches[at] ?? [], 10_000)),
    );
    const stop = (): void => {
      isDone = true;
    };
    for (commits.then(stop, stop); !isDone; await sleep(cluster, 1))
      peakBytes = Math.max(peakBytes, intentBytes(cluster));
    await commits;
    expect((await db.getMany(batches.flat())).filter(Boolean)).toHaveLength(640);
    // Each takes almost three shares.
    expect(peakBytes).toBeLessThan(9 * INTENT_SHARE);
  }));

test('waiters beyond their share get no place but the lock, and other locks stay available', () =>
  withSmallStores(async (db, cluster) => {
    const [contended = '', free = ''] = keysIn(cluster, 1, 2, 'flotilla/lock/name').map((key) =>
      key.slice('flotilla/lock/'.length),
    );
    const held = await db.lock(contended, { ttl });
    const waiters = Array.from({ length: 40 }, async () => (await db.lock(contended, { ttl })).release());
    await sleep(cluster, 1_000);
    expect(group1(cluster).locks.memoryBytes / WAITER_SHARE).toBeCloseTo(1, 1);
    await (await db.lock(free, { ttl, timeout: 100 })).release();
    await Promise.all([held.release(), ...waiters]);
  }));

test('the key queues refuse tickets beyond their share', () => {
  const cluster = smallStores();
  const client = cluster.client();
  const wanted = { gid: 1, shard: shardsOf(cluster, 1)[0] ?? 0, mode: KeyQueueMode.exclusive, ageMs: 0 };
  for (let request = 1; request <= 1_500; request++) {
    const key = utf8Encode(`${request}`.padEnd(1_000));
    client.frame(FrameKind.keyTurn, (out) =>
      writeKeyQueueRequest(out, { ...wanted, request, priority: request, key }),
    );
  }
  cluster.until(() => client.batches.size === 1_500);
  const granted = [...client.batches.values()].filter(({ status }) => status !== BatchStatus.overloaded);
  // A quarter of 16 MiB, at 3,350 bytes each.
  expect(granted).toHaveLength(1_253);
});
