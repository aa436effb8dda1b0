import { utf8Encode } from '@flotilla/base';
import { CursorExpiredError, type Db, OverloadedError, type Watch, type WatchEvent } from '@flotilla/client';
import { WatchStream } from '@flotilla/client/core';
import { ShardState } from '@flotilla/kv';
import { FEED_GRACE_MS, FilterKind } from '@flotilla/wire';
import { describe, expect, test, vi } from 'vitest';
import { credentialOf, secure } from '../../support/store/auth.ts';
import { ClusterFixture, TWO_GROUPS } from '../../support/store/cluster.ts';
import { DISK_BYTES, type StoreFixture } from '../../support/store/store.ts';

// Many watches, several users and the watch policy, against real stores on virtual time.

function withClient(program: (db: Db, cluster: ClusterFixture) => Promise<void>): Promise<void> {
  return ClusterFixture.start({ shardCount: 4, groups: TWO_GROUPS }).drive(async (cluster) =>
    program(await cluster.connect(), cluster),
  );
}

/** Promises are resolved only during the last 100 ms, which is much faster to simulate. */
function sleep(cluster: ClusterFixture, ms: number): Promise<void> {
  cluster.run(ms - 100);
  return new Promise((resolve) => cluster.time.set(100, resolve));
}

const next = async (watch: Watch) => (await watch[Symbol.asyncIterator]().next()).value as WatchEvent;
const end = (watch: Watch) => watch[Symbol.asyncIterator]().return?.();

async function started(watch: Watch): Promise<Watch> {
  await watch.ready;
  return watch;
}

/** Collects the keys of the events in the background. */
function keysOf(watch: Watch): string[] {
  const keys: string[] = [];
  (async () => {
    for await (const { key } of watch) keys.push(key);
  })().catch((error: Error) => keys.push(error.name));
  return keys;
}

function total({ stores }: ClusterFixture, name: 'polls' | 'eventsSent' | 'historyBytes'): number {
  return stores.reduce((sum, { node }) => sum + (node.stats().watches?.[name] ?? 0), 0);
}

describe('at the limit of feeds', () => {
  test('those of ended watches and of closed clients give way, oldest first, and live ones do not', () =>
    withClient(async (db, cluster) => {
      await db.admin.policy({ watchFeeds: 4 });
      const [read, unread] = [
        keysOf(await started(db.watch({ prefix: 'read' }))),
        await started(db.watch({ prefix: 'unread' })),
      ];
      const other = await cluster.connect();
      const cursors = [await other.watch({ prefix: 'a' }).ready, await other.watch({ prefix: 'b' }).ready];
      await sleep(cluster, 1_500);
      await expect(db.watch({ prefix: 'c' }).ready).rejects.toThrow(/flotilla policy --watch-feeds/);
      await other.close();
      await end(await started(db.watch({ prefix: 'c' })));
      await expect(db.watch({ prefix: 'a', cursor: cursors[0] }).ready).rejects.toThrow(CursorExpiredError);
      await end(await started(db.watch({ prefix: 'b', cursor: cursors[1] })));
      await sleep(cluster, FEED_GRACE_MS + 100);
      const before = cluster.time.monoMs();
      await Promise.all(['d', 'e'].map((prefix) => db.watch({ prefix }).ready));
      expect(cluster.time.monoMs() - before).toBeLessThan(100);
      await db.putMany({ read: '', unread: '' });
      expect([(await next(unread)).key, read]).toEqual(['unread', ['read']]);
    }));

  test('a user takes neither the feeds nor the history of another', () =>
    withClient(async (db, cluster) => {
      await db.admin.policy({ watchFeeds: 2, watchRetentionBytes: 20_000 });
      await secure(cluster);
      const [alice, bob] = [
        await cluster.connect(credentialOf('alice')),
        await cluster.connect(credentialOf('bob')),
      ];
      const ofBob = bob.watch({ prefix: 'b/{t}' });
      const cursor = await ofBob.ready;
      await end(ofBob);
      await bob.put('b/{t}1', 'kept');
      const [ofAlice] = await Promise.all(['a/{t}', 'a/{t}2'].map((prefix) => alice.watch({ prefix }).ready));
      await sleep(cluster, 1_500);
      await expect(alice.watch({ prefix: 'a/{t}3' }).ready).rejects.toThrow(OverloadedError);
      for (let count = 0; count < 10; count++) await alice.put('a/{t}', 'x'.repeat(5_000));
      await expect(alice.watch({ prefix: 'a/{t}', cursor: ofAlice }).ready).rejects.toThrow(
        CursorExpiredError,
      );
      await bob.watch({ prefix: 'b/{t}2' }).ready;
      expect((await next(bob.watch({ prefix: 'b/{t}', cursor }))).key).toBe('b/{t}1');
    }));
});

describe('in the memory of the smallest replica', () => {
  /** The share of the feeds holds 31 prefixes, each with a feed in all four shards. */
  const SHARE_BYTES = 32_768;

  function withGroup(program: (db: Db, cluster: ClusterFixture) => Promise<void>): Promise<void> {
    return ClusterFixture.start({ shardCount: 4, groups: [['s1', 's2', 's3']] }).drive(async (cluster) =>
      program(await cluster.connect(), cluster),
    );
  }

  function shrinkFollower(cluster: ClusterFixture): void {
    const follower = cluster.stores.find((store) => store !== cluster.leader(1)) as StoreFixture;
    follower.boundBytes = 4 * SHARE_BYTES;
    follower.crash();
    follower.start();
  }

  const feedBytes = (cluster: ClusterFixture) =>
    cluster.dataGroup(cluster.leader(1), 1)?.polls.feedBytes ?? 0;

  async function watchBriefly(db: Db, cluster: ClusterFixture, count: number, name: string): Promise<void> {
    for (let at = 0; at < count; at++) {
      await end(await started(db.watch({ prefix: `${name}${at + 10}/` })));
      await sleep(cluster, 200);
    }
  }

  test('ended watches give way with an error for their cursors, and running ones refuse a new watch', () =>
    withGroup(async (db, cluster) => {
      shrinkFollower(cluster);
      const seen = keysOf(await started(db.watch({ prefix: 'live' })));
      const first = db.watch({ prefix: 'first' });
      const cursor = await first.ready;
      await end(first);
      await watchBriefly(db, cluster, 40, 'a');
      await db.putMany({ first: '', live: '' });
      await expect(db.watch({ prefix: 'first', cursor }).ready).rejects.toThrow(CursorExpiredError);
      const many = async (): Promise<void> => {
        for (let at = 0; at < 40; at++) await db.watch({ prefix: `b${at}/` }).ready;
      };
      await expect(many()).rejects.toThrow(/too many prefixes .* the memory of the stores/);
      await Promise.all(['{k}1', '{k}2', '{k}3'].map((key) => db.watch({ key }).ready));
      expect(feedBytes(cluster)).toBeLessThan(SHARE_BYTES);
      expect(seen).toEqual(['live']);
    }));

  test('a group that has too many feeds replaces them, but by larger ones only within a limit', () =>
    withGroup(async (db, cluster) => {
      await Promise.all(
        Array.from({ length: 50 }, (_, at) => started(db.watch({ prefix: `a${at + 10}/` })).then(end)),
      );
      const before = feedBytes(cluster);
      shrinkFollower(cluster);
      await sleep(cluster, 12_000);
      await watchBriefly(db, cluster, 5, 'b');
      expect([feedBytes(cluster), before > 1.5 * SHARE_BYTES]).toEqual([before, true]);
      await expect(watchBriefly(db, cluster, 5, 'c'.repeat(1_000))).rejects.toThrow(OverloadedError);
    }));
});

test('the live watch of one user does not keep the ended feed of another', () =>
  withClient(async (db, cluster) => {
    await db.admin.policy({ watchFeeds: 1 });
    const root = await secure(cluster);
    const alice = await cluster.connect(credentialOf('alice'));
    const seen = keysOf(await started(root.watch({ prefix: 'a/{t}1' })));
    await end(await started(alice.watch({ prefix: 'a/{t}1' })));
    await sleep(cluster, FEED_GRACE_MS + 100);
    await alice.watch({ prefix: 'a/{t}2' }).ready;
    await alice.put('a/{t}1', '');
    await sleep(cluster, 100);
    expect(seen).toEqual(['a/{t}1']);
  }));

test('a watch that was current when its buffer filled does not take others back to its position', () =>
  withClient(async (db, cluster) => {
    const filter = { kind: FilterKind.prefix, key: utf8Encode('{p}') };
    const slow = new WatchStream(cluster.core, { filter, bufferBytes: 1 }, () => {});
    slow.start();
    cluster.until(() => slow.startCursor !== undefined);
    slow.take();
    await db.put('{p}first', '');
    await sleep(cluster, 100);
    for (let count = 0; count < 8; count++) await db.put('{p}backlog', new Uint8Array(600_000));
    // The slow consumer resumes at the moment at which the other watch receives an event.
    const fast: WatchStream = new WatchStream(cluster.core, { filter }, () => {
      if (fast.take() !== undefined) slow.take();
    });
    fast.start();
    await sleep(cluster, 100);
    const before = total(cluster, 'eventsSent');
    await db.put('{p}last', '');
    await sleep(cluster, 100);
    // One response for each: the last event, and two of the backlog.
    expect(total(cluster, 'eventsSent') - before).toBe(3);
  }));

test('watches of one filter share their polls, and a slow one delays no other', () =>
  withClient(async (db, cluster) => {
    const watches = await Promise.all(Array.from({ length: 20 }, () => started(db.watch({ prefix: '{p}' }))));
    const slow = await started(db.watch({ prefix: '{p}' }));
    const first = next(slow);
    const seen = watches.map(keysOf);
    await sleep(cluster, 100);
    await db.put('{p}0', '');
    await sleep(cluster, 100);
    // The second is the heartbeat.
    expect([total(cluster, 'eventsSent'), total(cluster, 'polls')]).toEqual([1, 2]);
    const keys = ['{p}0', '{p}1', '{p}2', '{p}3', '{p}4'];
    for (const key of keys.slice(1)) await db.put(key, new Uint8Array(600_000));
    await sleep(cluster, 100);
    expect(seen).toEqual(watches.map(() => keys));
    const rest = keysOf(slow);
    await sleep(cluster, 100);
    expect([(await first).key, ...rest]).toEqual(keys);
    await db.put('{p}5', '');
    await sleep(cluster, 100);
    expect(total(cluster, 'polls')).toBe(2);
    await Promise.all([slow, ...watches].map(end));
    await sleep(cluster, 10_100);
    expect(total(cluster, 'polls')).toBe(0);
  }));

test('idle watches send no polls, and keep one per group after moves', () =>
  withClient(async (db, cluster) => {
    // The reads are counted on the leaders, so these must have spread first.
    cluster.until(() => cluster.leader(1) !== cluster.leader(2), 60_000);
    const watches = await Promise.all(
      Array.from({ length: 50 }, (_, at) => started(db.watch({ prefix: `${at}/` }))),
    );
    const seen = watches.map(keysOf);
    const { shards } = await db.admin.config();
    await db.admin.move(0, shards[0]?.owner === 1 ? 2 : 1);
    await sleep(cluster, 15_000);
    expect(total(cluster, 'polls')).toBe(2 * 50 + 2);
    const reads = [1, 2]
      .flatMap((gid) => cluster.dataGroup(cluster.leader(gid), gid) ?? [])
      .map(({ polls }) => vi.spyOn(polls, 'readPositions'));
    await sleep(cluster, 30_000);
    expect(reads.map(({ mock }) => mock.calls.length)).toEqual([3, 3]);
    await db.put('7/a', '');
    await sleep(cluster, 100);
    expect(seen.flat()).toEqual(['7/a']);
  }));

test('many watches start and follow a failover within a small limit on operations', () =>
  withClient(async (db, cluster) => {
    Object.assign(cluster.core.settings, { operationsMax: 32 });
    const streams = Array.from({ length: 100 }, (_, at) => {
      const filter = { kind: FilterKind.prefix, key: utf8Encode(`${at}/`) };
      return new WatchStream(cluster.core, { filter }, () => {});
    });
    for (const stream of streams) stream.start();
    cluster.until(() => streams.every((stream) => stream.startCursor !== undefined));
    for (const stream of streams) stream.take();
    cluster.run(100);
    cluster.leader(1).crash();
    for (let left = 1_000; left > 0; left--) {
      cluster.run(1);
      expect(cluster.core.openOperations).toBeLessThanOrEqual(4);
    }
    await db.putMany(Object.fromEntries(streams.map((_, at) => [`${at}/a`, ''])));
    await sleep(cluster, 2_000);
    expect(streams.filter((stream) => stream.take() === undefined)).toEqual([]);
  }));

test('a watch repeats its standing poll if the store stops answering', () =>
  withClient(async (db, cluster) => {
    const seen = keysOf(await started(db.watch({ key: 'k' })));
    await sleep(cluster, 100);
    // The connection stays open, but the reads of polls and heartbeats never complete.
    const spies = cluster.stores.map(({ node }) => vi.spyOn(node.host, 'read'));
    const stuck = cluster.stores.filter(({ node }) => (node.stats().watches?.polls ?? 0) > 0);
    for (const store of stuck) spies[cluster.stores.indexOf(store)]?.mockImplementation(() => {});
    await db.put('k', '');
    await sleep(cluster, 11_000);
    for (const spy of spies) spy.mockRestore();
    expect(seen).toEqual([]);
    await sleep(cluster, 6_000);
    expect(seen).toEqual(['k']);
  }));

test('a watch can ask for previous values, and its cursors belong to that option', () =>
  withClient(async (db) => {
    const watch = db.watch({ key: 'k', previous: true });
    const cursor = await watch.ready;
    for (const value of ['a', 'b']) await db.put('k', value);
    await db.delete('k');
    const events = [
      await next(watch),
      await next(watch),
      await next(db.watch({ key: 'k', previous: true, cursor })),
    ];
    events.push(await next(watch));
    expect(events.map(({ previous }) => previous && String.fromCharCode(...previous))).toEqual([
      undefined,
      'a',
      undefined,
      'b',
    ]);
    await expect(db.watch({ key: 'k', cursor }).ready).rejects.toThrow(/"previous"/);
  }));

test('the policy rejects values out of range', () =>
  withClient(async (db) => {
    for (const change of [{ watchFeeds: 0 }, { watchRetentionMs: 999 }, { watchRetentionBytes: 4_095 }])
      await expect(db.admin.policy(change)).rejects.toThrow(/cannot be/);
  }));

test('histories keep to a share of the disk, and shrink while it is short of space', () =>
  withClient(async (db, cluster) => {
    await db.admin.policy({ watchRetentionBytes: 2 ** 40 });
    await db.watch({ prefix: '' }).ready;
    const budget = async (): Promise<number | undefined> => {
      await db.putMany({ a: '', b: '', c: '', d: '', e: '', f: '' });
      await sleep(cluster, 1_500);
      return cluster.dataGroup(cluster.leader(1), 1)?.polls.policy?.retentionBytes;
    };
    expect(await budget()).toBe(Math.floor(DISK_BYTES / 8 / 2 / 2 ** 22) * 2 ** 22);
    for (const store of cluster.stores) store.freeBytes = 400 * 2 ** 20;
    expect(await budget()).toBe(16 * 2 ** 20);
  }));

test('the history of a quiesced group shrinks when the disk becomes short of space', () =>
  withClient(async (db, cluster) => {
    await end(await started(db.watch({ prefix: '' })));
    await sleep(cluster, 25_000);
    const leader = cluster.leader(1);
    expect(leader.node.host.replica(1)?.quiet.isQuiesced).toBe(true);
    for (const store of cluster.stores) store.freeBytes = 400 * 2 ** 20;
    await sleep(cluster, 1_500);
    expect(cluster.dataGroup(leader, 1)?.polls.policy?.retentionBytes).toBe(16 * 2 ** 20);
  }));

test.each([{ watchRetentionMs: 7_200_000 }, { watchRetentionBytes: 2 ** 31 }])(
  'a group without feeds has a longer retention before a shard brings it a history: %o',
  (change) =>
    withClient(async (db, cluster) => {
      const retention = (gid: number) => {
        const policy = cluster.dataGroup(cluster.leader(gid), gid)?.polls.policy;
        return { watchRetentionMs: policy?.retentionMs, watchRetentionBytes: policy?.retentionBytes };
      };
      await db.admin.policy(change);
      await sleep(cluster, 100);
      expect(retention(1)).toMatchObject(change);
      await db.admin.join({ 3: ['s1', 's2', 's3'] });
      cluster.until(() =>
        cluster.stores.some((store) =>
          [...(cluster.dataGroup(store, 3)?.shards() ?? [])].some(
            ({ state }) => state === ShardState.serving,
          ),
        ),
      );
      expect(retention(3)).toMatchObject(change);
    }),
);
