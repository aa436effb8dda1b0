import { Readable } from 'node:stream';
import { planRemoval, readModel } from '@flotilla/client/internal/timelines';
import { beforeEach, expect, test } from 'vitest';
import type { Destination } from '../../../packages/cli/src/recovery/destination/destination.ts';
import { writeManifest } from '../../../packages/client/src/admin/backup/manifest.ts';
import { newBackupId } from '../../../packages/client/src/admin/backup/names.ts';
import { newPointName, type PointName } from '../../../packages/client/src/admin/backup/points/catalog.ts';
import { backupsOf } from '../../../packages/client/src/admin/backup/points/point-chain.ts';
import { writePointFile } from '../../../packages/client/src/admin/backup/points/point-file.ts';
import { choose, memoryDestination, prune, verified } from '../../support/store/choose-source.ts';

const DAY = 86_400;
const files = new Map<string, Uint8Array>();
const store = memoryDestination(files);
beforeEach(() => files.clear());

function timeOf(second: number): number {
  return Date.UTC(2020, 0) + 1_000 * second;
}

function at(second: number): string {
  return new Date(timeOf(second)).toISOString();
}

/** Writes a backup and its points as release 0.4.0 did, with a clock that is `ahead` by seconds. Returns their IDs. */
async function add(
  [first, ...points]: [number, ...number[]],
  { ahead = 0, lost = 0, clusterId = 'one', records = 0, id = newBackupId(timeOf(first + ahead)) } = {},
): Promise<string[]> {
  const totals = { shard: 0, recordDigest: { hi: 0, lo: 0 }, records, bytes: 0 };
  const markAt = (second: number) => ({ ...totals, revision: second - lost, time: timeOf(second) });
  const time = timeOf(first + ahead);
  files.set(`${id}/shard-0000.records`, new Uint8Array());
  await writeManifest(store, {
    id,
    clusterId,
    time,
    shards: [{ mark: markAt(first), records: { bytes: 0, sha256: '0'.repeat(64) } }],
  });
  const names: PointName[] = [];
  for (const second of points) {
    const name = newPointName(id, names.at(-1), timeOf(second + ahead), false);
    const shards = [{ ...markAt(second), from: 0, position: 0, checksum: 0 }];
    await writePointFile(
      store,
      {
        header: { id: name.id, previousSha256: '', authSha256: '', auth: undefined, shards },
        startShardCount: 1,
        prefixPlacements: [],
      },
      Readable.from([]),
      undefined,
    );
    names.push(name);
  }
  return [id, ...names.map((name) => name.id)];
}

test('every choice is printed, and a manual backup does not hide later points', async () => {
  const [, point] = await add([10, 30]);
  const [id] = await add([20]);
  expect(await choose(store, {})).toEqual({
    id: point,
    notes: expect.stringContaining(`using the restore point of ${at(30)}`),
  });
  expect((await choose(store, { id })).notes).toContain(`using the backup of ${at(20)}`);
});

test('a missing point in the middle fails, and the error names the last intact state', async () => {
  const [, intact, missing = ''] = await add([10, 20, 30, 40]);
  files.delete(missing);
  await expect(choose(store, {})).rejects.toThrow(new RegExp(`is missing.* add --id ${intact}$`));
  expect((await choose(store, { id: intact })).id).toBe(intact);
});

test('a prefix restore needs a time once there are points', async () => {
  const prefixRestore = { historyAdvice: 'See the history' };
  const [first] = await add([5]);
  expect((await choose(store, {}, prefixRestore)).id).toBe(first);
  const [id, point] = await add([10, 30]);
  const [last] = await add([40]);
  await expect(choose(store, {}, prefixRestore)).rejects.toThrow(/needs a time.*See the history$/);
  for (const [options, expected] of [
    [{ at: at(30) }, point],
    [{ at: 'latest' }, last],
    [{ id }, id],
  ] as const)
    expect((await choose(store, options, prefixRestore)).id).toBe(expected);
});

test('verification covers the last backup and the last point', async () => {
  const [id, point] = await add([10, 30]);
  expect(await verified(store, {})).toEqual([point]);
  const [earlier] = await add([20]);
  expect(await verified(store, {})).toEqual([point, earlier]);
  const [later] = await add([40]);
  expect(await verified(store, {})).toEqual([later, point]);
  expect(await verified(store, { id })).toEqual([id]);
});

test("files that were dated by a wrong clock are ordered and pruned by the cluster's", async () => {
  const [oldest] = await add([10], { ahead: 900 });
  await add([20, 30]);
  const [, point] = await add([40, 50], { ahead: -900 });
  expect((await choose(store, {})).id).toBe(point);
  expect(await prune(store, 25_000)).toEqual([oldest]);
});

test.each([-35, 0, 35])('points that are misdated by %i s are chosen by their real time', async (ahead) => {
  const ids = await add([0, 10, 20, 30, 40, 50, 60, 70], { ahead });
  for (let second = 0; second <= 70; second += 5)
    expect((await choose(store, { at: at(second) })).id).toBe(ids[Math.floor(second / 10)]);
  await expect(choose(store, { at: at(-1) })).rejects.toThrow(`earliest recoverable time is ${at(0)}`);
});

test('revisions decide within the skew of log times, and contradict the times beyond it', async () => {
  const [first] = await add([20]);
  await add([25], { lost: 10 });
  expect((await choose(store, {})).id).toBe(first);
  const [last] = await add([26], { lost: 10 });
  await expect(choose(store, {})).rejects.toThrow(new RegExp(`backup: ${first}.*backup: ${last}`));
});

test.each<[[number, ...number[]], string | undefined]>([
  [[10, 15], undefined],
  [[10, 15, 30], 'has a restore point of'],
  [[10], 'may have later writes'],
])(
  'a recent unreadable backup is skipped only if its points show that it is older: %j',
  async (seconds, problem) => {
    const [unreadable] = await add(seconds);
    files.set(`${unreadable}/manifest.json`, Uint8Array.of(0));
    const [id] = await add([20]);
    const choice = choose(store, {});
    if (problem === undefined) expect((await choice).notes).toContain(`${unreadable} was skipped`);
    else await expect(choice).rejects.toThrow(new RegExp(`${problem}.*add --id ${id}`));
    expect(await choose(store, { at: 'latest', id })).toMatchObject({ id });
  },
);

async function addCorrupt(seconds: [number, ...number[]]): Promise<string | undefined> {
  const [id] = await add(seconds);
  files.set(`${id}/manifest.json`, Uint8Array.of(0));
  return id;
}

/** The store, with a storage error for each name that has the prefix. */
function denying(prefix = ''): Destination {
  const allowed = (name: string): string => {
    if (name.startsWith(prefix)) throw new Error('permission denied');
    return name;
  };
  return { ...store, read: (name) => store.read(allowed(name)), files: (name) => store.files(allowed(name)) };
}

test('an unreadable backup is skipped if its ID is over a day older than the ID and the time of the choice', async () => {
  const old = await addCorrupt([0]);
  for (const [second, ahead] of [
    [DAY, 900],
    [DAY + 10, -10],
  ] as const) {
    const [id] = await add([second], { ahead });
    await expect(choose(store, {})).rejects.toThrow(`add --id ${id}`);
  }
  const [id] = await add([DAY + 20]);
  expect(await choose(store, {})).toEqual({
    id,
    notes: expect.stringContaining(`${old} was skipped`),
  });
});

test('a later unreadable backup blocks only the times that the chosen points do not cover', async () => {
  const [, point, last] = await add([10, 20, 30]);
  await addCorrupt([4 * DAY, 4 * DAY + 10]);
  expect((await choose(store, { at: at(25) })).id).toBe(point);
  for (const options of [{}, { at: at(35) }])
    await expect(choose(store, options)).rejects.toThrow(new RegExp(`add --id ${last}|use --at ${at(30)}`));
  const [manual] = await add([40]);
  expect((await choose(store, { at: at(40) })).id).toBe(manual);
});

test('a storage error stops restores and the archiver only for a recent backup, and pruning for any', async () => {
  const [old, point] = await add([0, 10]);
  const [recent] = await add([20]);
  await expect(choose(denying(old), {})).rejects.toThrow(`permission denied. To use the backup of ${at(20)}`);
  await expect(choose(denying(point), {})).rejects.toThrow(`add --id ${recent}`);
  await expect(backupsOf(denying(old))).rejects.toMatchObject({ reason: 'storage' });
  expect((await choose(denying(old), { at: 'latest', id: recent })).id).toBe(recent);
  expect((await choose(denying(point), { id: recent })).id).toBe(recent);

  const [id] = await add([2 * DAY]);
  expect(await choose(denying(old), {})).toEqual({
    id,
    notes: expect.stringContaining(`${old} was skipped`),
  });
  expect(await backupsOf(denying(old))).toMatchObject([{ id }, { id: recent }]);
  for (const denied of [denying(old), denying(point)]) {
    expect((await choose(denied, {})).id).toBe(id);
    await expect(prune(denied)).rejects.toMatchObject({ reason: 'storage' });
  }
});

test('an incomplete backup is named if its ID is later', async () => {
  const [earlier, later] = [newBackupId(timeOf(10)), newBackupId(timeOf(30))];
  for (const id of [earlier, later]) files.set(`${id}/start.json`, Buffer.from('{}'));
  await add([20]);
  const { notes } = await choose(store, {});
  expect(notes).toContain(`${later} was skipped`);
  expect(notes).not.toContain(earlier);
});

test('a named backup needs no listing', async () => {
  const [id] = await add([10, 30]);
  expect((await choose({ ...store, files: (name) => denying().files(name) }, { id })).id).toBe(id);
});

test('the advice for an unreadable point is the last readable one', async () => {
  const [, readable, ...later] = await add([10, 20, 30, 40]);
  for (const id of later) files.set(id, Uint8Array.of(0));
  await addCorrupt([35, 50]);
  await expect(choose(store, {})).rejects.toThrow(`add --id ${readable}`);
});

test('the empty backup of a replacement cluster is not chosen over that of the lost one', async () => {
  const [id] = await add([10], { records: 1 });
  await add([20], { clusterId: 'two' });
  await expect(choose(store, {})).rejects.toThrow(`backup: ${id}, 1 record`);
});

test('pruning keeps lost writes after the revisions have caught up', async () => {
  const [oldest] = await add([1]);
  const [lost] = await add([10, 30]);
  await add([40, 100], { lost: 20 });
  await add([110, 120], { lost: 20 });
  expect(await prune(store)).toEqual([oldest]);
  await expect(choose(store, {})).rejects.toThrow(`backup: ${lost}`);
});

test('the points that two clones add to one backup are two timelines', async () => {
  const [id = '', ...first] = await add([10, 20, 30]);
  const [, ...second] = await add([10, 21, 31], { id });
  await expect(choose(store, { at: 'latest', id })).rejects.toThrow('2 timelines');
  const model = await readModel(store);
  const [one = '', other = ''] = model.timelines.map(({ name }) => name);
  expect((await choose(store, { timeline: one })).id).toBe(first[1]);
  expect(planRemoval(model, other).removed).toEqual(second.toReversed());
  await add([40, 50]);
  expect(await prune(store)).toEqual([]);
});
