import { compareBytes, must, utf8Decode, utf8Encode, Writer, Xxh64 } from '@flotilla/base';
import { type Db, type RestoreProgress, readBackupPrefix } from '@flotilla/client';
import { type TestCluster, type TestClusterOptions, testCluster } from '@flotilla/testkit';
import {
  type BackupRecord,
  type BackupSystemItem,
  encodeTransactionCommand,
  Op,
  RecordDigest,
  shardOf,
  type TransactionWrite,
} from '@flotilla/wire';
import { describe, expect, it } from 'vitest';
import { BackupError } from '../../../packages/client/src/admin/backup/backup-error.ts';
import type { RestoreSource } from '../../../packages/client/src/admin/backup/ports.ts';

const SHARDS = 4;
const REVISION = 5_000;
const hasher = new Xxh64();

interface Transfer {
  readonly writes: Readonly<Record<string, string | undefined>>;
  readonly isDecided: boolean;
  readonly ttl?: TransactionWrite['ttl'];
  readonly update?: 'increment';
}

interface Contents {
  readonly values?: Readonly<Record<string, string>>;
  readonly expiresAt?: Readonly<Record<string, number>>;
  readonly transfers?: readonly Transfer[];
  readonly time?: number;
}

function shardOfText(key: string): number {
  return shardOf(utf8Encode(key), SHARDS, hasher);
}

/** The intents of a transaction, and its decision in the last shard. */
function itemsOf(
  { writes, isDecided, ttl = 0, update }: Transfer,
  seq: number,
  shard: number,
): BackupSystemItem[] {
  const id = new Uint8Array(24).fill(seq, 23);
  const home = SHARDS - 1;
  const own = Object.entries(writes)
    .filter(([key]) => shardOfText(key) === shard)
    .map(([key, value]) => ({
      key: utf8Encode(key),
      value: value === undefined ? undefined : utf8Encode(value),
      ttl,
      ...(update && { update }),
    }));
  const attempt = { session: id.subarray(0, 16), floor: 0, seq };
  const part = { shard, checks: [], writes: own };
  const payload = new Writer(256);
  payload.u53(0);
  payload.raw(encodeTransactionCommand({ op: Op.prepare, attempt, priority: 1, home, patienceMs: 1, part }));
  const items: BackupSystemItem[] = [];
  if (own.length > 0) items.push({ type: 'intent', id, revision: REVISION, payload: payload.finish() });
  if (isDecided && shard === home) items.push({ type: 'decision', id, revision: REVISION, payload: id });
  return items;
}

function backupOf({ values = {}, expiresAt = {}, transfers = [], time = 0 }: Contents): RestoreSource {
  const lists: BackupRecord[][] = Array.from({ length: SHARDS }, () => []);
  for (const [key, value] of Object.entries(values)) {
    const versions = { version: 40, createVersion: 4, expiresAt: expiresAt[key] ?? 0 };
    must(lists[shardOfText(key)], 'a shard').push({
      key: utf8Encode(key),
      value: utf8Encode(value),
      ...versions,
    });
  }
  const shards = lists.map((list, shard) => {
    list.sort((left, right) => compareBytes(left.key, right.key));
    const digest = new RecordDigest(hasher);
    for (const record of list) digest.add(record);
    const bytes = list.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0);
    return { shard, revision: REVISION, time, recordDigest: digest.value(), records: list.length, bytes };
  });
  return {
    backupId: 'b1',
    clusterId: 'lost',
    shardCount: SHARDS,
    shards,
    async *records(shard) {
      const list = must(lists[shard], 'a shard');
      for (let at = 0; at < list.length; at += 7) yield list.slice(at, at + 7);
    },
    async *systemItems(shard) {
      for (const [seq, transfer] of transfers.entries()) yield* itemsOf(transfer, seq, shard);
    },
  };
}

/** About four chunks per shard. */
const large = Object.fromEntries(Array.from({ length: 160 }, (_, at) => [`k${at}`, `${at} `.repeat(7_000)]));
const transfers: readonly Transfer[] = [
  { writes: { k1: 'paid', k2: undefined, new1: 'received', new2: 'received' }, isDecided: true },
  { writes: { k3: 'lost', k4: undefined, new3: 'lost' }, isDecided: false },
];
const largeBackup = backupOf({ values: large, transfers });
const { k2: _, ...restored } = { ...large, k1: 'paid', k2: '', new1: 'received', new2: 'received' };

async function contentsOf(db: Db): Promise<Record<string, string>> {
  const found: Record<string, string> = {};
  for await (const record of db.scan({ prefix: '' })) found[record.key] = record.text();
  return found;
}

async function inCluster(
  options: TestClusterOptions,
  program: (db: Db, cluster: TestCluster) => Promise<void>,
): Promise<void> {
  using cluster = testCluster({ shards: SHARDS, record: false, ...options });
  const db = cluster.client();
  await cluster.run(() => program(db, cluster), { withinMs: 600_000 });
  cluster.check();
}

/** Starts a restore and aborts it once `records` are loaded. */
async function interrupt(db: Db, from: RestoreSource, records: number): Promise<void> {
  const stop = new AbortController();
  const onProgress = (progress: RestoreProgress): void => {
    if (progress.records >= records) stop.abort();
  };
  await expect(db.admin.restore({ from, signal: stop.signal, onProgress })).rejects.toMatchObject({
    code: 'FLOTILLA_ABORTED',
    outcome: 'unknown',
    message: expect.stringContaining('run it again to resume'),
  });
}

describe('a restore', () => {
  it.each([
    { stores: 1, groups: 1 },
    { stores: 5, groups: 3 },
  ])('loads records and decided intents into $stores stores and $groups groups', (shape) =>
    inCluster(shape, async (db, cluster) => {
      let last: RestoreProgress | undefined;
      const onProgress = (progress: RestoreProgress): void => {
        last = progress;
      };
      const result = await db.admin.restore({ from: largeBackup, onProgress });
      expect(result).toMatchObject({ id: 'b1', changed: true, resumed: false, records: 160 });
      expect(last).toEqual({
        records: 160,
        totalRecords: 160,
        bytes: result.bytes,
        totalBytes: result.bytes,
      });
      expect(await contentsOf(db)).toEqual(restored);
      expect(await db.get('k3')).toMatchObject({ version: 40, createVersion: 4 });
      expect((await db.get('k1'))?.version).toBeGreaterThan(2 ** 40);
      expect((await db.put('k3', 'x', { ifVersion: 40 })).version).toBeGreaterThan(
        (cluster.now() - 60_000) * 1000,
      );
      await db.transaction(async (tx) => {
        for (const key of ['k3', 'k4', 'new3']) tx.put(key, `${(await tx.get(key))?.version}`);
      });
      expect(await db.admin.verify()).toMatchObject({ result: 'verified' });
    }),
  );

  it('keeps expiry times, and starts at the time and revision floors', () =>
    inCluster({}, async (db, cluster) => {
      const time = cluster.now() + 3_600_000;
      const expiresAt = { expired: time, live: time + 20_000 };
      const from = backupOf({ values: { expired: '1', live: '2' }, expiresAt, time });
      await expect(db.admin.restore({ from, revisionFloor: REVISION - 1 })).rejects.toThrow('from 5000');
      await db.admin.restore({ from, revisionFloor: 9_000 });
      expect(await contentsOf(db)).toEqual({ live: '2' });
      await cluster.advance(30_000);
      expect(await contentsOf(db)).toEqual({});
      expect((await db.put('live', '3')).version).toSatisfy((version) => version > 9_000 && version < 9_100);
    }));

  it('installs an intent that keeps expiry times, also one that passed while its key was locked', () =>
    inCluster({}, async (db, cluster) => {
      const time = cluster.now() + 3_600_000;
      const values = { expired: 'old', live: 'old', permanent: 'old' };
      const expiresAt = { expired: time - 1, live: time + 20_000 };
      const writes = { expired: 'new', live: 'new', permanent: 'new' };
      const from = backupOf({
        values,
        expiresAt,
        time,
        transfers: [{ writes, isDecided: true, ttl: 'keep' }],
      });
      await db.admin.restore({ from });
      expect(await contentsOf(db)).toEqual({ live: 'new', permanent: 'new' });
      expect(await db.ttl('live')).toBe(20_000);
      expect(await db.ttl('permanent')).toBe(Number.POSITIVE_INFINITY);
      expect(await db.admin.verify()).toMatchObject({ result: 'verified' });
    }));

  it('issues new tokens each time that the backup of a restored cluster is restored', async () => {
    const tokens: number[] = [];
    let from: RestoreSource | undefined;
    for (const laterMs of [0, 1_000]) {
      await inCluster({}, async (db, cluster) => {
        const empty = backupOf({ time: cluster.now() - 3_600_000 });
        const revision = (cluster.now() - 7_200_000) * 1000;
        from ??= { ...empty, shards: empty.shards.map((shard) => ({ ...shard, revision })) };
        await cluster.advance(laterMs);
        await db.admin.restore({ from });
        for (const value of ['1', '2']) tokens.push((await db.put('lock', value)).version);
      });
    }
    expect(tokens[2]).toBeGreaterThan(must(tokens[1], 'the last token of the first cluster'));
  });

  it.each([
    { what: 'log time', aheadMs: 86_400_000, revisionAhead: -1e9 },
    { what: 'revision', aheadMs: -3_600_000, revisionAhead: 1e9 },
  ])('leaves a margin above the backup if the clock is behind its $what', ({ aheadMs, revisionAhead }) =>
    inCluster({}, async (db, cluster) => {
      const empty = backupOf({ time: cluster.now() + aheadMs });
      const revision = cluster.now() * 1000 + revisionAhead;
      await db.admin.restore({
        from: { ...empty, shards: empty.shards.map((shard) => ({ ...shard, revision })) },
      });
      expect((await db.put('lock', '1')).version).toBeGreaterThan(revision + 2 ** 40);
    }),
  );

  it('says how to resume if the backup cannot be read', () =>
    inCluster({}, async (db) => {
      async function* records(shard: number): AsyncGenerator<readonly BackupRecord[]> {
        yield* largeBackup.records(shard);
        throw new BackupError('storage', 'connection reset');
      }
      await expect(db.admin.restore({ from: { ...largeBackup, records } })).rejects.toMatchObject({
        outcome: 'unknown',
        message: 'the restore of backup b1 is unfinished: connection reset; run it again to resume',
      });
      await db.admin.restore({ from: largeBackup });
      expect(await contentsOf(db)).toEqual(restored);
    }));

  it.each([1, 2, 3])('lets one of two concurrent backups win, with seed %i', (seed) =>
    inCluster({ seed }, async (db, cluster) => {
      const contents = [
        { a: '1', b: '1' },
        { b: '2', c: '2' },
      ];
      const runs = await Promise.allSettled(
        contents.map((values, at) =>
          cluster.client().admin.restore({ from: { ...backupOf({ values }), backupId: `b${at}` } }),
        ),
      );
      const winner = runs.findIndex(({ status }) => status === 'fulfilled');
      expect(runs[1 - winner]).toMatchObject({
        reason: { code: 'FLOTILLA_REFUSED', outcome: 'not-applied' },
      });
      expect(await contentsOf(db)).toEqual(contents[winner]);
    }),
  );

  it('shows in the status, hides its data, and resumes', { tags: 'release' }, () =>
    inCluster({}, async (db, cluster) => {
      await interrupt(db, largeBackup, 100);
      expect(await db.admin.status()).toMatchObject({
        health: 'unavailable',
        headline: 'Unavailable: a restore is in progress.',
        problems: expect.arrayContaining([expect.objectContaining({ command: 'flotilla help restore' })]),
      });
      for (const key of ['k0', 'k1', 'k2', 'k5']) {
        for (const call of [() => db.get(key), () => db.get(key, { read: 'stale' }), () => db.put(key, 'x')])
          await expect(call()).rejects.toThrow('a restore of the cluster has not finished');
      }
      await expect(db.admin.restore({ from: { ...largeBackup, backupId: 'b2' } })).rejects.toMatchObject({
        reason: 'other-restore',
        message: expect.stringContaining('resume it with --id b1'),
      });
      cluster.powerCut(...cluster.stores);
      cluster.recover();
      const waiting = contentsOf(cluster.client({ timeout: 60_000 }));
      expect(await cluster.client().admin.restore({ from: largeBackup })).toMatchObject({ resumed: true });
      expect(await waiting).toEqual(restored);
      expect((await db.admin.status()).headline).not.toContain('restore');
    }),
  );

  it('continues while its shards move to a new group', () =>
    inCluster({ groups: 1 }, async (db, cluster) => {
      await interrupt(db, largeBackup, 40);
      await db.admin.join({ 2: cluster.stores });
      await db.admin.leave(1);
      await cluster.advance(20);
      await db.admin.restore({ from: largeBackup, timeout: 60_000 });
      while ((await db.admin.config()).groups.length > 1) await cluster.advance(100);
      expect(await contentsOf(db)).toEqual(restored);
    }));

  it.each([1, 2, 3, 4])('survives faults, moves, interruptions and a concurrent run, with seed %i', (seed) =>
    inCluster({ seed }, async (db, cluster) => {
      const restore = async (client: Db): Promise<void> => {
        for (let limitMs = 5; ; limitMs *= 1.3) {
          const stop = new AbortController();
          void cluster.advance(limitMs * cluster.random()).then(
            () => stop.abort(),
            () => {},
          );
          const error = await client.admin.restore({ from: largeBackup, signal: stop.signal }).then(
            () => undefined,
            (caught) => caught,
          );
          if (error === undefined) return;
          expect(['FLOTILLA_ABORTED', 'FLOTILLA_DEADLINE', 'FLOTILLA_UNAVAILABLE']).toContain(error.code);
          await cluster.advance(200 * cluster.random());
        }
      };
      const move = async (client: Db): Promise<void> => {
        for (let shard = 0; shard < SHARDS; shard++) {
          await cluster.advance(300 * cluster.random());
          await client.admin.move(shard, 1 + (seed % 2));
        }
      };
      await interrupt(db, largeBackup, 1);
      const reader = cluster.client({ timeout: 300_000 });
      const runs = [db, cluster.client()].map(restore);
      const [seen] = await Promise.all([contentsOf(reader), cluster.storm(4_000), move(reader), ...runs]);
      expect(seen).toEqual(restored);
      expect(await contentsOf(reader)).toEqual(restored);
    }),
  );

  it('can be repeated until the data changes', () =>
    inCluster({}, async (db) => {
      const from = backupOf({ values: { a: '1' } });
      await db.admin.restore({ from });
      expect(await db.admin.restore({ from })).toMatchObject({ changed: false });
      await db.delete('a');
      await expect(db.admin.restore({ from })).rejects.toMatchObject({ reason: 'already-restored' });
      await expect(db.admin.restore({ from: { ...from, backupId: 'b2' } })).rejects.toMatchObject({
        reason: 'not-empty',
      });
      expect(await contentsOf(db)).toEqual({});
    }));

  it('refuses an unsuitable cluster without changing it', () =>
    inCluster({}, async (db) => {
      const from = backupOf({ values: { a: '1' } });
      const { clusterId } = await db.admin.status();
      await db.put('mine', '1');
      for (const [change, reason, text] of [
        [{}, 'not-empty', `data in shard ${shardOfText('mine')}`],
        [{ clusterId }, 'same-cluster', 'start a new cluster, and restore into that'],
        [{ shardCount: 8 }, 'not-empty', `data in shard ${shardOfText('mine')}`],
      ] as const) {
        await expect(db.admin.restore({ from: { ...from, ...change } })).rejects.toMatchObject({
          code: 'FLOTILLA_REFUSED',
          outcome: 'not-applied',
          reason,
          message: expect.stringContaining(text),
        });
      }
      for (const key of ['a', 'b', 'c', 'd']) expect((await db.put(key, '')).version).toBeLessThan(10);
    }));

  it('reopens the shards if a client writes while they are being closed', () =>
    inCluster({}, async (db) => {
      const from = backupOf({ values: { a: '1' } });
      const key = must(['w', 'x', 'y', 'z'].find(shardOfText), 'a key outside shard 0');
      // The decisions are read between the check of the cluster and its closing.
      async function* systemItems(shard: number): AsyncGenerator<BackupSystemItem> {
        await db.put(key, 'early');
        yield* from.systemItems(shard);
      }
      await expect(db.admin.restore({ from: { ...from, systemItems } })).rejects.toMatchObject({
        reason: 'not-empty',
      });
      expect(await contentsOf(db)).toEqual({ [key]: 'early' });
      await db.delete(key);
      await db.admin.restore({ from });
      expect(await contentsOf(db)).toEqual({ a: '1' });
    }));

  it.each([0, 5, 10, 30])('keeps a transaction that starts %i ms after two runs', (delayMs) =>
    inCluster({ seed: 1 + delayMs }, async (db, cluster) => {
      const from = backupOf({ values: { a: '1', w: '1' } });
      const mine = { w: 'mine', x: 'mine', y: 'mine' };
      const writer = cluster.client({ timeout: 60_000 });
      await writer.get('w');
      const write = async (): Promise<void> => {
        await cluster.advance(delayMs);
        await writer.transaction(async (tx) => {
          for (const [key, value] of Object.entries(mine)) tx.put(key, value);
        });
      };
      const restore = ({ admin }: Db): Promise<boolean> =>
        admin.restore({ from }).then(
          () => true,
          (error) => {
            expect(['not-empty', 'already-restored']).toContain(error.reason);
            return false;
          },
        );
      const [, ...runs] = await Promise.all([write(), restore(db), restore(cluster.client())]);
      expect(await contentsOf(db)).toEqual(runs.includes(true) ? { a: '1', ...mine } : mine);
    }),
  );

  it('keeps the cluster closed if the records do not match their digest', () =>
    inCluster({}, async (db) => {
      const from = { ...backupOf({ values: { a: '1' } }), records: backupOf({ values: { a: '2' } }).records };
      await expect(db.admin.restore({ from })).rejects.toMatchObject({ reason: 'digest-mismatch' });
      await expect(db.get('a')).rejects.toThrow('a restore of the cluster has not finished');
    }));

  it('ends the watches of the empty cluster, which would miss the records', () =>
    inCluster({}, async (db, cluster) => {
      const watch = cluster.client().watch({ prefix: '' });
      await watch.ready;
      const ended = watch[Symbol.asyncIterator]()
        .next()
        .catch((error) => error);
      await db.admin.restore({ from: backupOf({ values: { a: '1' } }) });
      expect(await ended).toMatchObject({ code: 'FLOTILLA_CURSOR_EXPIRED' });
    }));
});

describe('a restore and a doubling', () => {
  const small = backupOf({ values: { a: '1', b: '2', c: '3', d: '4', e: '5', f: '6' } });

  /** Runs `work` after the restore has found the cluster empty, and before it closes a shard. */
  function after(source: RestoreSource, work: () => Promise<unknown>): RestoreSource {
    let done: Promise<unknown> | undefined;
    return {
      ...source,
      async *systemItems(shard) {
        done ??= work();
        await done;
        yield* source.systemItems(shard);
      },
    };
  }

  async function expectDoubled(db: Db, cluster: TestCluster): Promise<void> {
    await cluster.advance(3_000);
    expect((await db.admin.config()).shards.length).toBe(2 * SHARDS);
  }

  it.each([0, 20, 40, 60, 1_000])('leave no shard closed if the doubling is %i ms ahead', (aheadMs) =>
    inCluster({}, async (db, cluster) => {
      const from = after(small, async () => {
        await db.admin.doubleShards({ from: SHARDS });
        await cluster.advance(aheadMs);
      });
      const reason = await db.admin.restore({ from }).then(
        () => undefined,
        (error) => error.reason ?? error,
      );
      expect([undefined, 'doubling-open']).toContain(reason);
      await expectDoubled(db, cluster);
      expect(Object.keys(await contentsOf(db))).toHaveLength(reason === undefined ? 6 : 0);
    }),
  );

  it.each([
    { when: 'while it loads', abortMs: 0, hasSplit: false },
    { when: 'after it has opened some shards', abortMs: 300, hasSplit: true },
  ])('both finish if the restore is interrupted $when and repeated', ({ abortMs, hasSplit }) =>
    inCluster({ stores: 5 }, async (db, cluster) => {
      const far = cluster.client({ name: 'far' });
      await far.get('a');
      for (const store of cluster.stores) cluster.slow('far', store, 100);
      // The doubling's check waits for the silent store, and misses the restore that begins meanwhile.
      cluster.pause('s5');
      let doubling: Promise<unknown> | undefined;
      const from = after(small, async () => {
        doubling = db.admin.doubleShards({ from: SHARDS });
      });
      const stop = new AbortController();
      const onProgress = ({ records }: RestoreProgress): void => {
        if (records === 6) void cluster.advance(abortMs).then(() => stop.abort());
      };
      await expect(far.admin.restore({ from, signal: stop.signal, onProgress })).rejects.toThrow(
        'unfinished',
      );
      await doubling;
      cluster.recover();
      await cluster.advance(3_000);
      const { shards, extensions } = await db.admin.config();
      expect([shards.length, extensions?.doubling?.pending.length]).toEqual([SHARDS, hasSplit ? 1 : 2]);
      expect(await db.admin.restore({ from: small })).toMatchObject({ resumed: true });
      await expectDoubled(db, cluster);
      expect(Object.keys(await contentsOf(db))).toHaveLength(6);
    }),
  );
});

it('reads a prefix as a restore of the whole cluster would leave it', () =>
  inCluster({}, async (db) => {
    await db.put('clock', '', { ttl: 1_000 });
    const time = must((await db.expiry('clock'))?.at, 'an expiry') - 1_000;
    await db.delete('clock');
    const from = backupOf({
      time,
      values: Object.fromEntries(
        ['a', 'k1', 'k2', 'k3', 'k4', 'k5', 'k6', 'k7', 'k8'].map((key) => [key, '10']),
      ),
      expiresAt: { k1: time + 500_000, k5: time + 600_000, k6: time - 1, k7: time - 1, k8: time - 1 },
      transfers: [
        ...transfers,
        { writes: { k5: '1', k6: '1', k9: '1' }, update: 'increment', ttl: 'keep', isDecided: true },
        { writes: { k5: '2', k9: '2' }, update: 'increment', ttl: 'keep', isDecided: true },
        { writes: { k5: '4' }, update: 'increment', ttl: 'keep', isDecided: false },
        { writes: { k0: '', k7: 'timed' }, ttl: 700_000, isDecided: true },
      ],
    });
    const read: unknown[] = [];
    await readBackupPrefix(from, [utf8Encode('k')], async (records) => {
      read.push(
        ...records.map(({ key, value, expiresAt }) => [utf8Decode(key), utf8Decode(value), expiresAt]),
      );
    });
    await db.admin.restore({ from });
    const expected = [];
    for await (const record of db.scan({ prefix: 'k' }))
      expected.push([record.key, record.text(), (await db.expiry(record.key))?.at ?? 0]);
    expect(expected).toContainEqual(['k5', '13', time + 600_000]);
    expect(read.sort()).toEqual(expected);
  }));
