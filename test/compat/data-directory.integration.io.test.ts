import { connect, type Db } from '@flotilla/client';
import { beginRecovery, finishRecovery, prepareRecovery } from '@flotilla/server/recovery';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { workingTree } from '../support/process/checkout.ts';
import { contentsOf } from '../support/process/directory-contents.ts';
import { removeDirectories, temporaryDirectory } from '../support/process/resources.ts';
import { settled } from '../support/process/shards.ts';
import { describeRecords, type Expected } from './fixture/fixture.ts';
import { sendIncrement } from './fixture/increment.ts';
import { expectMigrated, Stores, setClock } from './fixture/stores.ts';
import { readExpected, unpackFiles } from './recorded-files.ts';
import { compareVersions, testedReleases } from './releases.ts';

const MINUTE_MS = 60_000;

let data: string;
let expected: Expected;

/** Runs a store on the directory for the duration of `work`. */
async function withStore(work: (db: Db) => Promise<void>): Promise<void> {
  await using stores = new Stores();
  const { node, address } = await stores.start({ id: 's1', data });
  expect(node.clusterId).toBe(expected.clusterId);
  await using db = await connect(address);
  await work(db);
}

async function expectIntact(db: Db): Promise<void> {
  expect(await describeRecords(db)).toEqual(expected.records);
  const keys = Object.keys(expected.records);
  expect((await db.getMany(keys)).map((record) => record?.key)).toEqual(keys);
  for (const { request, reply } of expected.increments) {
    expect(await sendIncrement(db, request), `retry on ${request.key}`).toEqual(reply);
  }
  expect(await describeRecords(db), 'records after the retries').toEqual(expected.records);
}

async function expectExpiryOnTime(): Promise<void> {
  const { ttlMs, keys } = expected.expiring;
  setClock(expected.killedAtMs + ttlMs - 10 * MINUTE_MS);
  await withStore(async (db) => {
    // A write advances the log time of its group.
    await Promise.all(keys.map((key) => db.delete(`${key}/absent`)));
    expect(await describeRecords(db)).toEqual(expected.records);
  });
  setClock(expected.killedAtMs + ttlMs);
  const remaining = Object.entries(expected.records).filter(([key]) => !keys.includes(key));
  await withStore(async (db) => {
    await expect.poll(() => describeRecords(db), { timeout: 15_000 }).toEqual(Object.fromEntries(remaining));
  });
}

describe.each(testedReleases())('a data directory that %s left after SIGKILL', (release) => {
  beforeEach(() => {
    data = temporaryDirectory();
    unpackFiles(release, 'data', data);
    expected = readExpected(release, 'data');
    setClock(expected.killedAtMs + MINUTE_MS);
  });

  afterEach(() => {
    vi.restoreAllMocks();
    removeDirectories();
  });

  test('keeps its records, sessions and TTLs through the end of its move, a restart and another move', async () => {
    const { shard, source, target } = expected.move;
    // A migration cancels the move.
    const isMigrated = compareVersions(release, '0.8.0') < 0;
    const [owner, other] = isMigrated ? [source, target] : [target, source];
    await withStore(async (db) => {
      await expectIntact(db);
      expect(await db.admin.moves()).toMatchObject(isMigrated ? [] : [expected.move]);
      await db.admin.policy({ moveBytesPerSecond: 0 });
      expect((await settled(db)).shards[shard]?.owner).toBe(owner);
      await expectMigrated(db);
    });
    await withStore(async (db) => {
      await expectIntact(db);
      await db.admin.move(shard, other);
      await settled(db);
      await expectIntact(db);
    });
    await expectExpiryOnTime();
  });

  test('can be exported, and keeps its records, sessions and TTLs through a recovery', async () => {
    const before = contentsOf(data);
    const dumped = (await workingTree.output(['dump', '--from-disk', data])).trim().split('\n');
    expect(dumped.map((line) => JSON.parse(line).key).sort()).toEqual(Object.keys(expected.records).sort());
    // The command would find nothing to recover, because the only store survives.
    const recovery = await prepareRecovery([data], undefined);
    expect(contentsOf(data), 'the files after an export and a plan').toEqual(before);
    await beginRecovery(recovery);
    await finishRecovery(recovery);
    expected = { ...expected, clusterId: recovery.plan.clusterId };
    await withStore(async (db) => {
      expect(await db.admin.moves()).toEqual([]);
      await expectIntact(db);
      await expectMigrated(db);
    });
    await expectExpiryOnTime();
  });
});
