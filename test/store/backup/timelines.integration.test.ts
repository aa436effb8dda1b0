import { generateKeyPairSync } from 'node:crypto';
import { readBackupPosition } from '@flotilla/client';
import { planTakeover } from '@flotilla/client/internal/backups';
import { planRemoval, readModel, select } from '@flotilla/client/internal/timelines';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { chooseFirstPoint } from '../../../packages/cli/src/recovery/standby/first-point.ts';
import { describeBackup, writeAncestry } from '../../../packages/client/src/admin/backup/ancestry.ts';
import { choose, prune } from '../../support/store/choose-source.ts';
import { recover } from '../../support/store/recovery.ts';
import { openById, SharedDestination, type Site } from '../../support/store/shared-destination.ts';

let world: SharedDestination;
let site: Site;

beforeEach(() => {
  world = new SharedDestination();
  site = world.addSite();
});
afterEach(() => vi.restoreAllMocks());

async function timelines(): Promise<string[][]> {
  return (await readModel(world.store)).timelines.map(({ chains }) => chains.map(({ backup }) => backup.id));
}

async function backUpAfter(prefix: string, from = site, times = 1): Promise<string> {
  await from.write(prefix, times);
  return from.backUp();
}

async function restored(id: string): Promise<Site> {
  const from = await openById(world.store, id);
  const target = world.addSite(from.shardCount);
  await target.use((db) => db.admin.restore({ from }));
  return target;
}

async function takenOver(id: string): Promise<Site> {
  const { store } = world;
  const target = await restored(id);
  const { record } = await planTakeover({
    store,
    sourceId: (await openById(store, id)).clusterId,
    successorId: await target.use(async (db) => db.clusterId),
    force: true,
    wallMs: Date.now,
    sleep: (ms) => world.sleep(ms),
  });
  await record({ id, time: (await readBackupPosition(store, id)).time });
  return target;
}

test('a rollback starts a timeline after the revisions have caught up, and only its name removes the old one', () =>
  world.run(async () => {
    const rollBack = site.snapshot();
    const lost = await backUpAfter('lost');
    rollBack();
    await site.write('lost', 50);
    await expect(site.use((db) => db.admin.backup({ to: world.store, base: lost }))).rejects.toThrow(
      'no record of it',
    );
    const failed = (await world.store.directories()).at(-1) ?? '';
    const [first, last] = [await site.backUp(), await backUpAfter('more')];
    expect(await prune(world.store)).toEqual([first]);
    expect(await timelines()).toEqual([[lost], [last]]);
    await expect(choose(world.store, {})).rejects.toThrow(`--timeline ${lost.slice(-8)} for cluster`);
    expect((await choose(world.store, { timeline: lost.slice(-8) })).id).toBe(lost);
    await expect(readModel(world.store).then((model) => planRemoval(model, lost.slice(-8)))).rejects.toThrow(
      failed,
    );
    await world.store.deleteDirectory(failed);
    expect(planRemoval(await readModel(world.store), lost.slice(-8)).removed).toEqual([lost]);
    await world.store.deleteDirectory(lost);
    const model = await readModel(world.store);
    expect(() => planRemoval(model, last.slice(-8))).toThrow('the only timeline');
    expect(() => planRemoval(model, first.slice(-8))).toThrow('no timeline is named');
  }));

test.each(['runs on', 'is stopped', 'is unfollowed'])(
  'the loss of one point is noticed if the archiver %s',
  (what) =>
    world.run(async () => {
      await site.follow();
      await world.sleep(2_000);
      const rollBack = site.snapshot();
      await site.write('lost');
      await world.sleep(1_000);
      if (what !== 'runs on') await site.stopArchiver();
      rollBack();
      await site.write('other', 50);
      if (what === 'is unfollowed') await site.use((db) => db.admin.unfollow());
      await world.sleep(4_000);
      for (const prefix of ['a', 'b']) await backUpAfter(prefix);
      await prune(world.store);
      expect(await timelines()).toHaveLength(2);
    }),
);

test.each([false, true])(
  'a journal that starts again at the same position continues no points (restart: %s)',
  (restarts) =>
    world.run(async () => {
      const rollBack = site.snapshot();
      await site.write('lost');
      await site.follow();
      await world.sleep(2_000);
      if (restarts) await site.stopArchiver();
      rollBack();
      if (restarts) await site.follow();
      await world.sleep(5_000);
      expect(await timelines()).toHaveLength(2);
    }),
);

test('an archiver does not continue its points past a backup that the cluster has lost', () =>
  world.run(async () => {
    await site.follow();
    await world.sleep(2_000);
    await site.stopArchiver();
    const rollBack = site.snapshot();
    await backUpAfter('lost');
    rollBack();
    await site.write('other', 50);
    await site.follow();
    await world.sleep(2_000);
    await expect(choose(world.store, {})).rejects.toThrow('2 timelines');
  }));

test('a busy cluster keeps its timeline whenever its archiver ends, and through a doubling', () =>
  world.run(async () => {
    let isBusy = true;
    const writing = site.use(async (db) => {
      while (isBusy) await db.increment('counter');
    });
    const { write } = world.store;
    world.store.write = (name, data) => write(name, data).then(() => world.sleep(100));
    for (let round = 0; round < 8; round++) {
      await site.follow();
      await world.sleep(2_000 + 40 * round);
      if (round === 3)
        await site.use((db) => db.admin.doubleShards({ from: 2 })).then(() => world.sleep(10_000));
      if (round % 2 === 0) await site.stopArchiver();
      await site.use((db) => db.admin.unfollow());
    }
    isBusy = false;
    await writing;
    const id = await site.backUp();
    await prune(world.store);
    expect(await timelines()).toEqual([[expect.any(String), id]]);
  }));

test('a restore follows recorded takeovers', () =>
  world.run(async () => {
    await site.follow();
    await world.sleep(1_000);
    await site.write('a');
    await world.sleep(1_000);
    await site.stopArchiver();
    const second = await takenOver((await choose(world.store, {})).id);
    expect(chooseFirstPoint(await readModel(world.store), undefined)).toEqual({
      id: undefined,
      notes: [expect.stringContaining('waiting for a backup of the new primary')],
    });
    const third = await takenOver(await backUpAfter('b', second));
    await third.use((db) => db.admin.doubleShards({ from: 2 }));
    const id = await backUpAfter('c', third);
    expect((await choose(world.store, {})).id).toBe(id);
    expect(await prune(world.store)).toEqual([]);
    expect(await timelines()).toEqual([[expect.any(String)], [expect.any(String)], [id]]);
  }));

test('a copy does not replace its source, even if the backup of the source is unreadable', () =>
  world.run(async () => {
    const source = await backUpAfter('a');
    world.skip(1_000);
    await backUpAfter('b', await restored(source));
    await expect(choose(world.store, {})).rejects.toThrow('2 timelines');
    world.files.set(`${source}/manifest.json`, Uint8Array.of(0));
    await expect(choose(world.store, {})).rejects.toThrow('is unreadable');
  }));

test('backups and restores work without the right to read succession records', () =>
  world.run(async () => {
    const { files } = world.store;
    const denied = Object.assign(new Error('denied'), { code: 'EACCES' });
    world.store.files = (name) => (name === 'succession' ? Promise.reject(denied) : files(name));
    await site.follow();
    await world.sleep(2_000);
    const id = await backUpAfter('a');
    expect(await choose(world.store, {})).toEqual({
      id,
      notes: expect.stringContaining('cannot list the succession records'),
    });
  }));

test('a new follower waits for a backup that lacks only its manifest', () =>
  world.run(async () => {
    await site.follow();
    await world.sleep(2_000);
    const id = await backUpAfter('a');
    world.files.delete(`${id}/manifest.json`);
    const model = await readModel(world.store);
    expect(chooseFirstPoint(model, undefined)).toEqual({
      id: undefined,
      notes: [expect.stringContaining(`${id} to complete`)],
    });
    expect(() => chooseFirstPoint(model, 'none')).toThrow('there is no timeline');
  }));

test('a copy is selected, pruned and removed separately', () =>
  world.run(async () => {
    const [old, source] = [await backUpAfter('a'), await backUpAfter('b')];
    const staging = await restored(source);
    const [oldCopy, copy] = [await backUpAfter('c', staging), await backUpAfter('d', staging)];
    const { clusterId } = (await describeBackup(world.store, source)).info;
    for (const at of [undefined, 'latest']) {
      for (const timeline of [clusterId, old, source.slice(-8)]) {
        expect((await choose(world.store, { at, timeline })).id).toBe(source);
        expect((await choose(world.store, { at, timeline, id: old })).id).toBe(old);
        await expect(choose(world.store, { at, timeline, id: copy })).rejects.toThrow(
          'is not in the timeline',
        );
      }
    }
    expect(await prune(world.store)).toEqual([old, oldCopy]);
    const model = await readModel(world.store);
    expect(select(model, { liveId: clusterId, timeline: copy }).chosen.id).toBe(copy);
    for (const id of [source, copy]) expect(planRemoval(model, id.slice(-8)).removed).toEqual([id]);
  }));

test('a restored cluster competes with later backups of its source, and with a second restore', () =>
  world.run(async () => {
    const source = await backUpAfter('a');
    const first = await backUpAfter('b', await restored(source));
    const second = await backUpAfter('c', await restored(source));
    expect(await timelines()).toEqual([[source], [first], [second]]);
    await world.store.deleteDirectory(second);
    const later = await backUpAfter('d');
    expect(await timelines()).toEqual([[first], [source, later]]);
  }));

test('a prune does not make a copy continue an idle cluster that was backed up after it', () =>
  world.run(async () => {
    const source = await backUpAfter('a');
    const staging = await restored(source);
    const [first, second] = [await backUpAfter('b', staging), await backUpAfter('c', staging)];
    await site.use((db) => db.admin.backup({ to: world.store, base: source }));
    await backUpAfter('d', staging);
    expect(await prune(world.store)).toEqual([first, second]);
    await expect(choose(world.store, {})).rejects.toThrow('2 timelines');
    await backUpAfter('e');
    expect(await prune(world.store)).toContain(source);
    expect(await timelines()).toHaveLength(2);
  }));

test('a recovered cluster does not continue the source of its restore, however many backups follow', () =>
  world.run(async () => {
    const source = await backUpAfter('a');
    const target = await restored(source);
    const { cluster } = target;
    recover(cluster, 's1');
    await world.sleep(3_000);
    for (let timeMs = 0; timeMs < 1_000; timeMs++)
      cluster.admin('recordBackup', { requestId: cluster.core.requestId(), id: 'elsewhere', timeMs });
    const id = await target.backUp();
    expect(await prune(world.store)).toEqual([]);
    expect(await timelines()).toEqual([[source], [id]]);
  }));

test('a live cluster does not receive the keys of a copy that was restored from it', () =>
  world.run(async () => {
    const source = await backUpAfter('a');
    const copy = await backUpAfter('b', await restored(source));
    const liveId = (await describeBackup(world.store, source)).info.clusterId;
    const model = await readModel(world.store);
    expect(select(model, { liveId }).chosen.id).toBe(source);
    expect(select(model, { liveId, backupId: copy }).chosen.id).toBe(copy);
  }));

test("a time before a cluster's oldest backup selects its origin, but no unrelated cluster", () =>
  world.run(async () => {
    const source = await backUpAfter('a');
    const rollBack = site.snapshot();
    await backUpAfter('b');
    rollBack();
    await backUpAfter('c');
    await backUpAfter('d', await restored(source));
    const at = new Date((await describeBackup(world.store, source)).info.time).toISOString();
    expect((await choose(world.store, { at })).id).toBe(source);
    await backUpAfter('e', world.addSite());
    await expect(choose(world.store, { at })).rejects.toThrow('several clusters have used it');
    expect((await choose(world.store, { at, timeline: source })).id).toBe(source);
  }));

test('a backup without its ancestry proves nothing, until the next one does', () =>
  world.run(async () => {
    const ids = [await backUpAfter('a'), await backUpAfter('b')];
    world.files.delete(`${ids[1]}/ancestry.json`);
    await expect(choose(world.store, {})).rejects.toThrow('ancestry.json is corrupt: it is missing');
    expect(await prune(world.store)).toEqual([]);
    ids.push(await backUpAfter('c'));
    expect(await timelines()).toEqual([ids]);
  }));

test('a backup needs neither to read its destination nor free space in the cluster', () =>
  world.run(async () => {
    const first = await backUpAfter('a');
    site.cluster.store('s1').freeBytes = 1_000;
    await world.sleep(3_000);
    const read = (): never => {
      throw Object.assign(new Error('denied'), { code: 'EACCES' });
    };
    const second = await site.backUp({ ...world.store, read });
    expect(await timelines()).toEqual([[first, second]]);
  }));

test('a lost reply to the write of a manifest starts no timeline', () =>
  world.run(async () => {
    const write: typeof world.store.write = async (name, data) => {
      const isFirst = !world.files.has(name);
      await world.store.write(name, data);
      if (isFirst && name.endsWith('manifest.json')) throw new Error('connection reset');
    };
    const ids = [await site.backUp({ ...world.store, write }), await backUpAfter('a')];
    expect(await timelines()).toEqual([ids]);
  }));

test('the ancestry of a signed backup needs the same signature', () =>
  world.run(async () => {
    const signKey = generateKeyPairSync('ml-dsa-44').privateKey.export({ type: 'pkcs8', format: 'pem' });
    const { id } = await site.use((db) => db.admin.backup({ to: world.store, signKey }));
    const { manifest, ancestry } = await describeBackup(world.store, id, signKey);
    expect(ancestry).toEqual({ ancestors: [], since: 0 });
    await writeAncestry(world.store, manifest, { ancestors: [], since: 1 });
    expect((await describeBackup(world.store, id, signKey)).ancestry).toMatchObject({
      reason: 'bad-signature',
    });
  }));
