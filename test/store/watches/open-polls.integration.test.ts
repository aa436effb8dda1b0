import { must, utf8Encode } from '@flotilla/base';
import type { Db } from '@flotilla/client';
import { WatchStream } from '@flotilla/client/core';
import { FilterKind } from '@flotilla/wire';
import { afterEach, expect, test, vi } from 'vitest';
import { History } from '../../../packages/kv/src/watch/history.ts';
import { PollReader } from '../../../packages/kv/src/watch/poll-reader.ts';
import { ClientConnection } from '../../../packages/store/src/rpc/client-connection.ts';
import { PollService } from '../../../packages/store/src/watch/poll-service.ts';
import { credentialOf, secure } from '../../support/store/auth.ts';
import { ClusterFixture } from '../../support/store/cluster.ts';

vi.setConfig({ testTimeout: 60_000 });
afterEach(() => vi.restoreAllMocks());

function withGroup(shardCount: number, program: (db: Db, cluster: ClusterFixture) => Promise<void>) {
  const cluster = ClusterFixture.start({ count: 3, shardCount });
  cluster.join([1, 's1', 's2', 's3']);
  cluster.settled();
  return cluster.drive(async () => program(await cluster.connect(), cluster));
}

const sleep = (cluster: ClusterFixture, ms: number): Promise<void> =>
  new Promise((resolve) => cluster.time.set(ms, resolve));

/** Collects the keys of a watch that has caught up, and the name of its error. */
async function follow(cluster: ClusterFixture, db: Db, prefix = ''): Promise<string[]> {
  const keys: string[] = [];
  const watch = db.watch({ prefix });
  await watch.ready;
  (async () => {
    for await (const { key } of watch) keys.push(key);
  })().catch((error: Error) => keys.push(error.name));
  await sleep(cluster, 50);
  return keys;
}

function total({ stores }: ClusterFixture, name: 'polls' | 'eventsSent'): number {
  return stores.reduce((sum, { node }) => sum + (node.stats().watches?.[name] ?? 0), 0);
}

test('an event needs no new poll, and reads one shard once for all watchers', () =>
  withGroup(64, async (db, cluster) => {
    const seen: string[][] = [];
    while (seen.length < 5) seen.push(await follow(cluster, await cluster.connect()));
    const ended = vi.spyOn(PollService.prototype, 'ended');
    const scans = vi.spyOn(History.prototype, 'scan');
    const reads = vi.spyOn(PollReader.prototype, 'readPositions');
    for (const key of ['a', 'b', 'a']) await db.put(key, '');
    await sleep(cluster, 10);
    expect(seen).toEqual(seen.map(() => ['a', 'b', 'a']));
    expect(reads.mock.calls.map(([{ positions }]) => positions.length)).toEqual(Array(15).fill(1));
    expect([ended.mock.calls.length, scans.mock.calls.length]).toEqual([0, 3]);
  }));

test('changes in all shards at once, and beyond the bytes of a poll, arrive once', () =>
  withGroup(128, async (db, cluster) => {
    const seen = await follow(cluster, db);
    const keys = Array.from({ length: 600 }, (_, at) => `${at}`);
    for (const bytes of [0, 4_000, 0]) await db.putMany(keys.map((key) => [key, new Uint8Array(bytes)]));
    await sleep(cluster, 200);
    expect(seen.toSorted()).toEqual([...keys, ...keys, ...keys].sort());
    // The second is the heartbeat.
    expect(total(cluster, 'polls')).toBe(2);
  }));

test('a consumer without room gets no further events, and later misses none', () =>
  withGroup(4, async (db, cluster) => {
    const filter = { kind: FilterKind.prefix, key: utf8Encode('') };
    const slow = new WatchStream(cluster.core, { filter, bufferBytes: 1 }, () => {});
    slow.start();
    cluster.until(() => slow.startCursor !== undefined);
    slow.take();
    await sleep(cluster, 50);
    for (let count = 0; count < 10; count++) await db.put('a', `${count}`);
    expect(total(cluster, 'eventsSent')).toBe(1);
    const values: number[] = [];
    cluster.until(() => {
      const event = slow.take();
      if (event !== undefined) values.push(Number(Buffer.from(event.value)));
      return values.length === 10;
    });
    expect(values).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
  }));

test('a store ends the poll of a client that does not read, and serves the others', () =>
  withGroup(4, async (db, cluster) => {
    const [stalled, other] = [await follow(cluster, await cluster.connect()), await follow(cluster, db)];
    cluster.delayMs = (_from, to) => (to === 'app2' ? 1_000 : 0.3);
    const staysOpen = vi.spyOn(PollService.prototype, 'staysOpen');
    for (let count = 0; count < 20; count++) await db.put('a', new Uint8Array(40_000));
    await sleep(cluster, 10);
    expect([stalled.length, other.length]).toEqual([0, 20]);
    const unread = staysOpen.mock.calls.map(([{ connection }]) => connection.waitingBytes);
    expect(Math.max(...unread)).toBeLessThan(131_072 + 2 * 41_000);
    cluster.delayMs = () => 0.3;
    await sleep(cluster, 1_500);
    expect(stalled).toHaveLength(20);
  }));

test('a revocation ends the open poll of that user alone', () =>
  withGroup(4, async (_db, cluster) => {
    const root = await secure(cluster);
    const ofAlice = await follow(cluster, await cluster.connect(credentialOf('alice')), 'a/');
    const ofRoot = await follow(cluster, root, 'a/');
    await root.put('a/1', '');
    await root.admin.auth.revokeRole('alice', { read: ['a/'], write: ['a/'] });
    await root.put('a/2', '');
    await sleep(cluster, 100);
    expect([ofAlice, ofRoot]).toEqual([
      ['a/1', 'PermissionDeniedError'],
      ['a/1', 'a/2'],
    ]);
  }));

test('an open poll moves to a new leader', () =>
  withGroup(4, async (db, cluster) => {
    const seen = await follow(cluster, db);
    await db.put('a', '');
    const former = cluster.leader(1);
    await db.admin.transferLeader(1, must(cluster.stores.find((store) => store !== former)?.id, 'a store'));
    await db.put('b', '');
    await sleep(cluster, 500);
    expect([seen, former.node.stats().watches?.polls]).toEqual([['a', 'b'], 0]);
  }));

test('a connection that closes during a reply leaves no poll', () =>
  withGroup(4, async (db, cluster) => {
    const other = await cluster.connect();
    for (const prefix of ['', 'a']) await follow(cluster, other, prefix);
    const { staysOpen } = PollService.prototype;
    vi.spyOn(PollService.prototype, 'staysOpen').mockImplementationOnce(function (
      this: PollService,
      open,
      events,
    ) {
      staysOpen.call(this, open, events);
      open.connection.disconnect('a test');
    });
    const disconnect = vi.spyOn(ClientConnection.prototype, 'disconnect');
    await db.put('a', '');
    await other.close();
    await sleep(cluster, 10_100);
    expect([disconnect.mock.calls.length, total(cluster, 'polls')]).toEqual([1, 0]);
  }));

test("a late reply does not count as current although the store's clock has gained during the wait", () =>
  withGroup(4, async (db, cluster) => {
    const filter = { kind: FilterKind.key, key: utf8Encode('a') };
    const stream = new WatchStream(cluster.core, { filter }, () => {});
    const opened = vi.spyOn(PollService.prototype, 'staysOpen');
    stream.start();
    cluster.until(() => stream.startCursor !== undefined);
    stream.take();
    await db.put('a', '');
    await sleep(cluster, 50);
    await db.put('a', '');
    cluster.run(205_000);
    // A gain of 0.05%.
    const [open] = must(opened.mock.lastCall, 'an open poll');
    Object.assign(open, { arrivedAt: open.arrivedAt - 100 });
    cluster.delayMs = (_from, to) => (to === 'mover' ? 500 : 0.3);
    await db.put('a', '');
    const answeredAtMs = cluster.time.monoMs();
    await sleep(cluster, 600);
    expect(stream.confirmedAtMs).toBeLessThanOrEqual(answeredAtMs);
    expect(stream.confirmedAtMs).toBeGreaterThan(answeredAtMs - 200);
    // The client's clock has stopped for a minute.
    Object.assign(open, { arrivedAt: open.arrivedAt - 60_000 });
    await db.put('a', '');
    await sleep(cluster, 600);
    expect(stream.confirmedAtMs).toBeLessThanOrEqual(answeredAtMs);
  }));

test("a watch on another user's feed passes the floor of its own new feed", () =>
  withGroup(4, async (_db, cluster) => {
    const root = await secure(cluster);
    const alice = await cluster.connect(credentialOf('alice'));
    const cursor = await root.watch({ prefix: 'a/' }).ready;
    void alice
      .watch({ prefix: 'a/', cursor })
      [Symbol.asyncIterator]()
      .next()
      .catch(() => {});
    await sleep(cluster, 100);
    const reads = vi.spyOn(PollReader.prototype, 'readPositions');
    await (await cluster.connect(credentialOf('alice'))).watch({ prefix: 'a/' }).ready;
    expect(reads.mock.calls[0]?.[0].positions).toHaveLength(4);
  }));
