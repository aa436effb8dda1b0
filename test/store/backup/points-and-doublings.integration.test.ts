import { must, utf8Decode, utf8Encode } from '@flotilla/base';
import { countChanges, listRestorePoints, readBackupInfo, readBackupPrefix } from '@flotilla/client';
import { backupIds, periodsOf, readModel } from '@flotilla/client/internal/timelines';
import { afterEach, expect, test, vi } from 'vitest';
import { decodeBlock, splitBlocks } from '../../../packages/client/src/admin/backup/page-file.ts';
import { observeActivity } from '../../../packages/client/src/admin/backup/succession/activity.ts';
import { ArchiverRig } from '../../support/store/archiver-rig.ts';
import { choose, memoryDestination, prune } from '../../support/store/choose-source.ts';
import { openById, SharedDestination } from '../../support/store/shared-destination.ts';

afterEach(() => vi.restoreAllMocks());

const KEYS = Array.from({ length: 40 }, (_, at) => `key-${at}`);

function valuesOf(value: string, keys: readonly string[] = KEYS): Record<string, string> {
  return Object.fromEntries(keys.map((key) => [key, value]));
}

async function double(rig: ArchiverRig, from: number): Promise<void> {
  await rig.db.admin.doubleShards({ from });
  while (rig.cluster.newestConfig()?.shards.length === from) await rig.sleep(50);
}

async function formatOf({ store }: ArchiverRig, id: string): Promise<number | undefined> {
  const { value: first } = await splitBlocks(store.read(id)).next();
  return (await decodeBlock(must(first, 'a block')))[0];
}

test.each(['runs', 'is stopped'])(
  'points continue through two doublings while the archiver %s',
  async (what) => {
    const rig = new ArchiverRig();
    const { db } = rig;
    const store = memoryDestination(rig.files);
    const values = valuesOf('base');
    const expected = new Map<string, Record<string, string>>();
    const totals = { writes: 0, deletes: 0 };
    // Each round overwrites and deletes some keys of the earlier rounds, and keeps others.
    const change = async (round: number): Promise<void> => {
      const written = KEYS.filter((_, at) => at % round === 0);
      const deleted = KEYS.filter((key, at) => at % (3 * round) === 1 && key in values);
      await db.deleteMany(deleted);
      const id = await rig.pointAfter(valuesOf(`${round}`, written));
      for (const key of deleted) delete values[key];
      Object.assign(values, valuesOf(`${round}`, written));
      totals.writes += written.length;
      totals.deletes += deleted.length;
      if (!expected.has(id)) expected.set(id, { ...values });
    };
    await rig.run(async () => {
      await db.putMany(values);
      const archiver = rig.follow();
      const backupId = await rig.next('created');
      await change(2);
      if (what !== 'runs') await archiver.stop();
      await double(rig, 4);
      await change(3);
      await double(rig, 8);
      await db.admin.leave([2]);
      await change(4);
      rig.follow();
      expect(await rig.next('resumed')).toBe(backupId);
      await change(5);
      expect(await backupIds(store)).toEqual([backupId]);
    });
    const ids = [...expected.keys()];
    expect(await Promise.all(ids.map((id) => formatOf(rig, id)))).toEqual(
      what === 'runs' ? [1, 2, 2, 2] : [1, 2],
    );
    for (const [id, then] of expected) expect(await rig.valuesAt(id)).toEqual(then);

    const { id } = await choose(store, {});
    expect(id).toBe(ids.at(-1));
    const { timelines } = await readModel(store);
    expect(timelines.flatMap(({ chains }) => periodsOf(chains))).toHaveLength(1);
    const counted = { writes: 0, deletes: 0 };
    const options = { prefix: utf8Encode('key-'), isWanted: () => true, onBlock: () => {} };
    for await (const { writes, deletes } of countChanges(store, id, options)) {
      counted.writes += writes;
      counted.deletes += deletes;
    }
    expect(counted).toEqual(totals);
  },
);

test('a paused doubling delays points, and survives restarts of the stores and the archiver', async () => {
  const rig = new ArchiverRig();
  const { db, cluster } = rig;
  const [early, late] = [valuesOf('x'.repeat(10_000)), valuesOf('paused', KEYS.slice(10))];
  let id = '';
  await rig.run(async () => {
    await db.admin.policy({ moveBytesPerSecond: 100_000 });
    const archiver = rig.follow();
    await rig.next('created');
    const before = await rig.pointAfter(early);
    const { configNumber } = await db.admin.doubleShards({ from: 4 });
    await rig.sleep(1_000);
    await db.admin.pause(configNumber);
    expect(await rig.pointAfter(late)).toBe(before);
    await archiver.stop();
    rig.follow();
    const waiting = { wallMs: Date.now, sleep: (ms: number) => rig.sleep(ms) };
    expect((await observeActivity(rig.store, db.clusterId, waiting)).text).toContain('a new sign of life');
    for (const store of cluster.stores) {
      store.crash();
      await db.increment('restarts');
      store.start();
      await rig.sleep(1_000);
    }
    await db.admin.resume(configNumber);
    id = await rig.next('point');
  });
  expect(await backupIds(rig.store)).toHaveLength(1);
  expect(await rig.valuesAt(id)).toEqual({ ...early, ...late, restarts: '3' });
});

test('a backup that waits for a doubling notices its end after a lost connection', async () => {
  const rig = new ArchiverRig({ stores: 1 });
  const { db, cluster } = rig;
  await rig.run(async () => {
    await db.admin.policy({ moveBytesPerSecond: 100_000 });
    await db.putMany(valuesOf('x'.repeat(10_000)));
    await db.admin.doubleShards({ from: 4 });
    const backup = db.admin.backup({ to: rig.store });
    await rig.sleep(500);
    cluster.store('s1').crash();
    cluster.store('s1').start();
    expect(await backup).toMatchObject({ shardCount: 8, records: KEYS.length });
  });
});

test('the journals of a backup can start before a doubling that precedes it', async () => {
  const rig = new ArchiverRig({ stores: 1 });
  const store = memoryDestination(rig.files);
  const late = valuesOf('after', KEYS.slice(20));
  await rig.run(async () => {
    const archiver = rig.follow();
    const old = await rig.next('created');
    await archiver.stop();
    await rig.db.putMany(valuesOf('before'));
    await double(rig, 4);
    await rig.db.putMany(late);
    await rig.sleep(10_000);
    rig.follow({ fullEvery: 10_000 });
    expect(await readBackupInfo(store, await rig.next('created'))).toMatchObject({ shardCount: 8 });
    const id = await rig.pointAfter({ a: '1' });
    expect(await prune(store)).toEqual([old]);
    expect(await formatOf(rig, id)).toBe(2);
    expect(await rig.valuesAt(id)).toEqual({ ...valuesOf('before'), ...late, a: '1' });
    await rig.sleep(10_000);
    await Promise.all([rig.next('created'), rig.db.put('a', '2')]);
    expect(await formatOf(rig, await rig.pointAfter({ a: '3' }))).toBe(1);
  });
});

test('points around a doubling have whole transactions, for a prefix and in a new cluster', async () => {
  const rig = new ArchiverRig();
  const store = memoryDestination(rig.files);
  let backupId = '';
  await rig.run(async () => {
    let isBusy = true;
    const transfers = [0, 1, 2].map(async (caller) => {
      for (let at = caller; isBusy; at += 3)
        await rig.db.transaction(async (transaction) => {
          transaction.increment(`key-${at % 17}`, -1);
          transaction.increment(`key-${17 + (at % 23)}`, 1);
        });
    });
    const archiver = rig.follow({ every: 100 });
    backupId = await rig.next('created');
    await double(rig, 4);
    for (let count = 0; count < 8; count++) await rig.next('point');
    await archiver.stop();
    isBusy = false;
    await Promise.all(transfers);
  });
  const unfinished = [];
  for (const { id } of await listRestorePoints(store, backupId)) {
    const from = await openById(store, id);
    const values: Record<string, string> = {};
    await readBackupPrefix(from, [utf8Encode('key-')], async (records) => {
      for (const { key, value } of records) values[utf8Decode(key)] = utf8Decode(value);
    });
    expect(Object.values(values).reduce((sum, value) => sum + Number(value), 0)).toBe(0);
    const items = await Promise.all(from.shards.map(({ shard }) => Array.fromAsync(from.systemItems(shard))));
    if (items.slice(4).flat().length > 0) unfinished.push({ from, values });
  }
  const { from, values } = must(unfinished.at(-1), 'a point with an open transaction in a new shard');
  const world = new SharedDestination();
  const site = world.addSite(8);
  await world.run(() =>
    site.use(async (db) => {
      await db.admin.restore({ from });
      const records = await Promise.all(KEYS.map((key) => db.get(key)));
      expect(records.map((record) => record?.text())).toEqual(KEYS.map((key) => values[key]));
    }),
  );
});
