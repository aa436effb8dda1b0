import { Readable } from 'node:stream';
import { beforeEach, expect, test } from 'vitest';
import { listBackups } from '../../../packages/cli/src/backup/catalog.ts';
import { readPrunePlan } from '../../../packages/cli/src/backup/prune.ts';
import { writeManifest } from '../../../packages/client/src/backup/manifest.ts';
import { newBackupId } from '../../../packages/client/src/backup/names.ts';
import { newPointName, type PointName } from '../../../packages/client/src/backup/points/catalog.ts';
import { writePointFile } from '../../../packages/client/src/backup/points/point-file.ts';
import { choose, memoryDestination } from '../../support/store/choose-source.ts';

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
  { ahead = 0, lost = 0 } = {},
): Promise<string[]> {
  const empty = { shard: 0, recordDigest: { hi: 0, lo: 0 }, records: 0, bytes: 0 };
  const markAt = (second: number) => ({ ...empty, revision: second - lost, time: timeOf(second) });
  const time = timeOf(first + ahead);
  const id = newBackupId(time);
  await writeManifest(store, {
    id,
    clusterId: 'one',
    time,
    shards: [{ mark: markAt(first), records: { bytes: 0, sha256: '0'.repeat(64) } }],
  });
  const names: PointName[] = [];
  for (const second of points) {
    const name = newPointName(id, names.at(-1), timeOf(second + ahead), false);
    const shards = [{ ...markAt(second), from: 0, position: 0, checksum: 0 }];
    await writePointFile(
      store,
      { id: name.id, previousSha256: '', authSha256: '', auth: undefined, shards },
      Readable.from([]),
      undefined,
    );
    names.push(name);
  }
  return [id, ...names.map((name) => name.id)];
}

test('every choice is printed, and a manual backup does not hide later points', async () => {
  const [, point] = await add([10, 30]);
  await add([20]);
  const { notes } = await choose(store, {});
  expect(notes).toContain(`using the backup of ${at(20)}`);
  expect(notes).toContain(`until ${at(30)}: --at latest`);
  expect((await choose(store, { id: point })).notes).toContain(`using the restore point of ${at(30)}`);
});

test("files that were dated by a wrong clock are ordered and pruned by the cluster's", async () => {
  const [oldest] = await add([10], { ahead: 900 });
  await add([20, 30]);
  const [backup, point] = await add([40, 50], { ahead: -900 });
  expect((await choose(store, {})).id).toBe(backup);
  expect((await choose(store, { at: 'latest' })).id).toBe(point);
  const { removed } = await readPrunePlan(store, await listBackups(store), 1, 25_000);
  expect(removed).toMatchObject([{ id: oldest }]);
});

test.each([
  [30, 115],
  [-30, 85],
])('a point that is misdated by %i s is not chosen or skipped by its name', async (ahead, second) => {
  const [, point] = await add([10, 100], { ahead });
  await expect(choose(store, { at: at(second) })).rejects.toThrow(`--id ${point}`);
});

test('revisions decide within the skew of log times, and contradict the times beyond it', async () => {
  const [first] = await add([20]);
  await add([25], { lost: 10 });
  expect((await choose(store, {})).id).toBe(first);
  const [last] = await add([26], { lost: 10 });
  await expect(choose(store, {})).rejects.toThrow(`--id ${first} or --id ${last}`);
});

test.each<[[number, ...number[]], string | undefined]>([
  [[10, 15], undefined],
  [[10, 15, 30], 'has a restore point of'],
  [[10], 'may have later writes'],
])(
  'an unreadable backup is skipped only if its points show that it is older: %j',
  async (seconds, problem) => {
    const [unreadable] = await add(seconds);
    files.set(`${unreadable}/manifest.json`, Uint8Array.of(0));
    const [id] = await add([20]);
    const choice = choose(store, { at: 'latest' });
    if (problem === undefined) expect((await choice).notes).toContain(`${unreadable} was skipped`);
    else await expect(choice).rejects.toThrow(new RegExp(`${problem}.*add --id ${id}`));
    expect(await choose(store, { at: 'latest', id })).toMatchObject({ id });
  },
);
