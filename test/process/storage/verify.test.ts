// @module-tag release
import { existsSync, renameSync } from 'node:fs';
import { connect } from '@flotilla/client';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cluster } from '../../support/process/cluster.ts';
import { flipBitIn, tableFiles } from '../../support/process/on-disk.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { flotilla } from '../../support/process/running.ts';
import { health, until } from '../../support/process/waits.ts';

const NUMBERS = Array.from({ length: 2_000 }, (_, at) => String(at).padStart(4, '0'));
/** A table stores only the end of a key that differs from the previous key. */
const keyOf = (number: string): string => `${number}-key-${number}`;
let cluster: Cluster;

beforeAll(async () => {
  cluster = await Cluster.bootstrap({ stores: 3, shards: 4 });
  expect((await cluster.run(['join', '1', '--stores', 's1,s2,s3'])).code).toBe(0);
  const db = await connect({ endpoints: cluster.endpoints });
  await Promise.all(NUMBERS.map((number) => db.put(keyOf(number), `value-${number}`)));
  await db.close();
});

afterAll(async () => {
  await cluster.stop();
  removeDirectories();
});

/** Waits for the rebuild, and reads every record from s3. */
async function expectRebuilt(): Promise<void> {
  await until('verify to exit 0', async () => (await cluster.run(['verify'])).code === 0 || undefined);
  await health(cluster, 'Healthy');
  const db = await connect({ endpoints: cluster.endpoints });
  await db.admin.transferLeader(1, 's3');
  const records = await Promise.all(NUMBERS.map((number) => db.get(keyOf(number))));
  await db.admin.transferLeader(1, 's1');
  await db.close();
  expect(records.map((record) => record?.text())).toEqual(NUMBERS.map((number) => `value-${number}`));
}

async function expectOnlyGroupOneCorrupt(): Promise<void> {
  const failed = await cluster.run(['verify', '--json']);
  expect(failed.code).toBe(2);
  expect(JSON.parse(failed.out)).toMatchObject({
    result: 'failed',
    problems: [{ store: 's3', gid: 1, kind: 'corrupt' }],
  });
}

/** Leaves s3 stopped. */
async function expectNoCorruptionLeft(files: readonly string[]): Promise<void> {
  expect((await cluster.run(['compact', 's3'])).code).toBe(0);
  await until('the corrupt tables to be removed', () => !files.some(existsSync) || undefined);
  await cluster.terminate('s3');
  expect(await flotilla(['inspect', 'state', cluster.store('s3').data])).toMatchObject({ code: 0 });
}

test('verify finds a flipped bit in a value that the running store has read, and the replica is rebuilt', async () => {
  // The first pass flushes the records, and the second reads their blocks.
  for (const _ of [1, 2])
    expect((await cluster.run(['verify'])).out).toMatch(/^Verified: 6 of 6 replicas passed/);
  expect((await cluster.run(['compact', 's3'])).code).toBe(0);
  await expectRebuilt();
  const files = flipBitIn(cluster.store('s3').data, 'value-0500');
  await expectOnlyGroupOneCorrupt();
  await expectRebuilt();
  await expectNoCorruptionLeft(files);
});

test('a merge that meets a flipped bit keeps the table and reports the loss, and the replica is rebuilt', async () => {
  const incomplete = await cluster.run(['verify']);
  expect(incomplete.code).toBe(3);
  expect(incomplete.out).toMatch(/^Incomplete: 4 of 6 .*\n {2}s3: unchecked: /);
  const files = flipBitIn(cluster.store('s3').data, 'key-1500');
  await cluster.revive('s3');
  await health(cluster, 'Healthy');
  const db = await connect({ endpoints: cluster.endpoints });
  await db.put('newer', 'run');
  await db.close();
  expect(await cluster.run(['compact', 's3'])).toMatchObject({
    code: 1,
    err: expect.stringContaining('run flotilla verify'),
  });
  expect(files.every(existsSync)).toBe(true);
  await cluster.store('s3').line(/state-table-corrupt/);
  await expectRebuilt();
  await expectNoCorruptionLeft(files);
  await cluster.revive('s3');
  await health(cluster, 'Healthy');
});

test('a store stops when its tables are moved away, and starts once they are back', async () => {
  const files = tableFiles(cluster.store('s3').data);
  for (const file of files) renameSync(file, `${file}.moved`);
  await cluster.store('s3').line(/\.table was deleted or moved while the store was running/);
  await cluster.kill('s3');
  for (const file of files) renameSync(`${file}.moved`, file);
  await cluster.revive('s3');
  await expectRebuilt();
});

test('verify checks a single group and rejects an unknown one', async () => {
  expect((await cluster.run(['verify', '--group', '0'])).out).toMatch(/^Verified: 3 of 3/);
  expect(await cluster.run(['verify', '--group', '9'])).toMatchObject({
    code: 1,
    err: expect.stringContaining('there is no group 9'),
  });
});
