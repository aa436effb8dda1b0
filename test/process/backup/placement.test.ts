// @module-tag release
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  type ArchiveStore,
  connect,
  type Db,
  type FollowOptions,
  openBackup,
  openRestorePoint,
} from '@flotilla/client';
import { followStandby, planPromotion, promoteStandby } from '@flotilla/client/internal/standby';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { temporaryFile } from '../../../packages/cli/src/recovery/source/temporary-file.ts';
import {
  type PointFile,
  readPointFile,
} from '../../../packages/client/src/admin/backup/points/point-file.ts';
import { Cluster } from '../../support/process/cluster.ts';
import { call } from '../../support/process/in-process.ts';
import { removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { settled } from '../../support/process/shards.ts';
import { until } from '../../support/process/waits.ts';
import { memoryStore } from '../../support/store/memory-backup-store.ts';

const COMMAND = "flotilla placement --prefix '{eu}/' --regions eu";

afterEach(async () => {
  await endAll();
  removeDirectories();
});

/** Starts a cluster whose group 2 can hold a prefix that is placed in eu. Group 1 has all shards. */
async function start(layout: 'hash' | 'range' = 'hash'): Promise<{ cluster: Cluster; db: Db }> {
  const shape = layout === 'hash' ? { shards: 2 } : { envOf: () => ({ FLOTILLA_LAYOUT: layout }) };
  const cluster = await Cluster.bootstrap({ stores: 1, ...shape, regions: { s1: 'eu' } });
  const db = await connect({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
  onTestFinished(() => db.close());
  await until('the region', async () => (await db.admin.config()).stores[0]?.region);
  await db.admin.setPlacement(2, { regions: ['eu'] });
  await db.admin.join({ 1: ['s1'], 2: ['s1'] });
  await settled(db);
  for (const shard of (await db.admin.config()).shards.keys()) await db.admin.move(shard, 1);
  await settled(db);
  return { cluster, db };
}

async function place(db: Db): Promise<void> {
  await db.admin.placePrefix('{eu}/', ['eu']);
  await settled(db);
}

test('every restore needs the rules of its backup, or --skip-placement', async () => {
  const [source, target, other] = [await start(), await start(), await start()];
  const dest = temporaryDirectory();
  const formatOfNewBackup = async (...flags: string[]): Promise<number> => {
    const events = await source.cluster.json(['backup', 'create', dest, ...flags]);
    return JSON.parse(readFileSync(join(dest, String(events.at(-1)?.id), 'manifest.json'), 'utf8')).format;
  };
  await source.db.putMany({ '{eu}/a': '1', plain: '2' });
  expect(await formatOfNewBackup()).toBe(1);
  await place(source.db);
  expect(await formatOfNewBackup('--incremental')).toBe(2);

  for (const flags of [[], ['--prefix', '{eu}/']])
    expect(await target.cluster.run(['restore', dest, ...flags])).toMatchObject({
      code: 1,
      err: expect.stringContaining(`\n  ${COMMAND}`),
    });
  expect(await target.db.get('{eu}/a')).toBeUndefined();
  await place(target.db);
  await target.cluster.json(['restore', dest]);
  expect((await target.db.get('{eu}/a'))?.text()).toBe('1');

  await other.cluster.json(['restore', dest, '--skip-placement']);
  await other.cluster.json(['restore', dest, '--prefix', 'plain']);
  const copy = ['restore', dest, '--prefix', '{eu}/', '--to-prefix', 'copy/'];
  expect((await source.cluster.run(copy)).err).toContain('choose a --to-prefix');
  await source.cluster.json([...copy, '--skip-placement']);
  expect((await source.db.get('copy/a'))?.text()).toBe('1');

  expect(await call(['dev', '--restore', dest, '--ephemeral'])).toMatchObject({
    code: 1,
    err: expect.stringContaining('add --skip-placement'),
  });
});

test('points record a rule that is added or removed, and a standby waits until it has the rule', async () => {
  const [primary, standby] = [(await start()).db, (await start()).db];
  const store = memoryStore(new Map());
  const stop = new AbortController();
  const { signal } = stop;
  onTestFinished(() => stop.abort());
  const [points, applied, stops]: [string[], string[], string[]] = [[], [], []];
  const archiving = primary.admin.follow({
    to: store,
    every: 200,
    signal,
    onEvent: (each) => each.event === 'point' && points.push(each.id),
  });
  const pointWith = (rules: number): Promise<string> =>
    until(`a point with ${rules} rules`, async () => {
      const id = points.at(-1);
      if (id === undefined) await primary.put('{eu}/a', '1');
      else if ((await openRestorePoint(store, id, { temporaryFile })).prefixPlacements?.length === rules)
        return id;
      return undefined;
    });
  const before = await pointWith(0);
  await place(primary);
  const placed = await pointWith(1);
  const [backupId = ''] = placed.split('/');
  expect((await openBackup(store, backupId)).prefixPlacements).toEqual([]);

  const options = { from: store, temporaryFile, signal };
  const follow = (first: string) =>
    followStandby(standby.admin, {
      ...options,
      firstPoint: async () => first,
      onEvent: (each) => {
        if (each.event === 'point') applied.push(each.id);
        if (each.event === 'stopped') stops.push(each.message);
      },
    });
  await expect(follow(placed)).rejects.toThrow(COMMAND);
  const following = follow(before);
  expect(await until('the standby to stop', () => stops[0])).toContain(COMMAND);
  expect(applied).not.toContain(placed);
  await place(standby);
  await until('the standby to continue', () => applied.includes(placed) || undefined);

  await primary.admin.placePrefix('{eu}/', undefined);
  await pointWith(0);
  await place(primary);
  await standby.admin.placePrefix('{eu}/', undefined);
  await pointWith(1);
  const { length } = points;
  await primary.put('{eu}/a', '2');
  await until('another point', () => points[length]);
  stop.abort();
  await Promise.all([archiving, following]);
  const promotion = { from: store, temporaryFile, acceptLoss: true };
  await expect(planPromotion(standby.admin, promotion)).rejects.toThrow(COMMAND);
  await expect(promoteStandby(standby.admin, promotion)).rejects.toThrow(COMMAND);
  await promoteStandby(standby.admin, { ...promotion, skipPlacement: true });
  expect((await standby.get('{eu}/a'))?.text()).toBe('2');
});

test('a range cluster gets the boundaries of a rule before it is asked for the rule', async () => {
  const [primary, target, standby] = await Promise.all([start('range'), start('range'), start('range')]);
  const from = memoryStore(new Map());
  const stop = new AbortController();
  const { signal } = stop;
  onTestFinished(() => stop.abort());
  const [points, events]: [string[], string[]] = [[], []];
  const archive = (ended: AbortSignal): Promise<void> =>
    primary.db.admin.follow({
      to: from,
      every: 200,
      signal: ended,
      onEvent: (each) => each.event === 'point' && points.push(each.id),
    });
  const pause = new AbortController();
  const first = archive(AbortSignal.any([signal, pause.signal]));
  const following = followStandby(standby.db.admin, {
    from,
    temporaryFile,
    signal,
    firstPoint: async () => points[0],
    onEvent: ({ event }) => events.push(event),
  });
  await until('the first point', () => primary.db.put('{eu}/a', '1').then(() => events[0]));
  // One point brings both the splits and the rule.
  pause.abort();
  await first;
  await primary.db.admin.splitAt('m');
  await place(primary.db);
  const second = archive(signal);
  await until('the standby to stop', () => events.includes('stopped') || undefined);
  await place(standby.db);
  await until('the standby to continue', () => events.at(-1) === 'point' || undefined);
  stop.abort();
  await Promise.all([second, following]);

  const { id } = await primary.db.admin.backup({ to: from });
  await expect(target.db.admin.restore({ from, id })).rejects.toThrow(COMMAND);
  await place(target.db);
  await target.db.admin.restore({ from, id });
  expect((await target.db.get('{eu}/a'))?.text()).toBe('1');
});

/** Runs an archiver until the test ends. Returns its destination and its points after the first. */
async function archived(db: Db): Promise<{ from: ArchiveStore; points: string[] }> {
  const from = memoryStore(new Map());
  const points: string[] = [];
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const onEvent: FollowOptions['onEvent'] = (each) => each.event === 'point' && points.push(each.id);
  db.admin.follow({ to: from, every: 200, signal: stop.signal, onEvent }).catch(() => {});
  await until('a point', () => db.put('{eu}/a', '1').then(() => points[0]));
  return { from, points };
}

function firstPointWithRule(from: ArchiveStore, points: readonly string[]): Promise<PointFile> {
  return until('a point with the rule', async () => {
    const files = await Promise.all(points.map((id) => readPointFile(from, id)));
    return files.find(({ prefixPlacements }) => prefixPlacements.length > 0);
  });
}

test('a promotion without a follower makes the splits that a new rule needs', async () => {
  const [{ db: primary }, { db: standby }] = await Promise.all([start('range'), start('range')]);
  const { from, points } = await archived(primary);
  const stop = new AbortController();
  await followStandby(standby.admin, {
    from,
    temporaryFile,
    signal: stop.signal,
    firstPoint: async () => points[0],
    onEvent: ({ event }) => event === 'point' && stop.abort(),
  });
  await place(primary);
  await firstPointWithRule(from, points);
  const promotion = { from, temporaryFile, acceptLoss: true };
  await expect(promoteStandby(standby.admin, promotion)).rejects.toThrow(COMMAND);
  await place(standby);
  await promoteStandby(standby.admin, promotion);
  expect((await standby.get('{eu}/a'))?.text()).toBe('1');
});

test('a point has the splits that a new rule needs, even if the archiver reads the rule late', async () => {
  const { cluster, db } = await start('range');
  const slow = await connect({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
  onTestFinished(() => slow.close());
  const { from, points } = await archived(slow);
  // After a change of the config, the archiver reads the rules before and after the instant of its point.
  vi.spyOn(slow.admin, 'config')
    .mockImplementationOnce(async () => {
      await db.admin.splitAt('n');
      return db.admin.config();
    })
    .mockImplementationOnce(async () => {
      await place(db);
      return db.admin.config();
    });
  await db.admin.splitAt('m');
  const { header } = await firstPointWithRule(from, points);
  expect(header.shards).toHaveLength((await db.admin.config()).shards.length);
});
