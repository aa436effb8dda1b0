// @module-tag release
import { randomBytes } from 'node:crypto';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { type CompactProgress, connect, type Db } from '@flotilla/client';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cluster } from '../../support/process/cluster.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { health } from '../../support/process/waits.ts';

const VALUE_BYTES = 50_000;
const KEPT = 320;
let cluster: Cluster;
let db: Db;
/** Acknowledged writes of `whileWriting`. */
let written = 0;

const tablesPath = (store: string): string => join(cluster.store(store).data, 'state', 'tables');
const diskBytes = (store: string): number =>
  readdirSync(tablesPath(store))
    .filter((name) => name.endsWith('.table'))
    .map((name) => statSync(join(tablesPath(store), name), { throwIfNoEntry: false })?.size ?? 0)
    .reduce((sum, bytes) => sum + bytes, 0);

async function metric(store: string, name: string): Promise<number> {
  const page = await (await fetch(`http://${cluster.store(store).address}/metrics`)).text();
  return Number(
    page
      .split('\n')
      .find((line) => line.startsWith(`flotilla_${name} `))
      ?.split(' ')[1],
  );
}

beforeAll(async () => {
  cluster = await Cluster.bootstrap({ stores: 3, shards: 4 });
  db = await connect({ endpoints: cluster.endpoints });
  await db.admin.join({ 1: ['s1', 's2', 's3'] });
  await db.admin.policy({ autoCompact: false });
  const value = randomBytes(VALUE_BYTES);
  for (let at = 0; at < KEPT; at += 32) {
    const keys = Array.from({ length: 40 }, (_, more) => `${more < 32 ? 'kept' : 'mistake'}/${at}/${more}`);
    await Promise.all(keys.map((key) => db.put(key, value)));
  }
  // Verification waits until every store has all records.
  await db.admin.verify();
  for (const store of ['s2', 's3']) await db.admin.compact(store);
  // A store does not merge by itself for a fifth of its data.
  await db.deleteRange({ prefix: 'mistake/' });
});

afterAll(async () => {
  await db.close();
  await cluster.stop();
  removeDirectories();
});

async function whileWriting<T>(work: Promise<T>): Promise<T> {
  let isOver = false;
  const result = work.finally(() => {
    isOver = true;
  });
  for (; !isOver; written++) await db.put(`new/${written}`, `${written}`);
  return result;
}

async function expectAllRecordsOn(store: string): Promise<void> {
  await health(cluster, 'Healthy');
  expect(await db.admin.verify()).toMatchObject({ result: 'verified', verified: 6 });
  await db.admin.transferLeader(1, store);
  expect([await db.count({ prefix: 'kept/' }), await db.count({ prefix: 'new/' })]).toEqual([KEPT, written]);
}

test('compact shrinks the state during writes, and a kill afterwards loses nothing', async () => {
  await db.admin.transferLeader(1, 's2');
  const before = diskBytes('s2');
  const { code, out } = await whileWriting(cluster.run(['compact', 's2', '--json']));
  expect(code).toBe(0);
  const { store, bytesBefore, bytesAfter } = JSON.parse(out);
  expect(store).toBe('s2');
  expect(bytesAfter).toBeLessThan(0.85 * bytesBefore);
  expect(diskBytes('s2')).toBeLessThan(0.85 * before);
  expect(await metric('s2', 'compactions_total{result="done"}')).toBe(2);
  expect(await metric('s2', 'state_merged_bytes_total')).toBeGreaterThan(KEPT * VALUE_BYTES);
  expect(await metric('s2', 'state_job_failures_total{kind="merge"}')).toBe(0);
  await cluster.kill('s2');
  await cluster.revive('s2');
  await expectAllRecordsOn('s2');
});

test('a kill during the merge loses nothing, and the store can be compacted again', async () => {
  let killed: Promise<void> | undefined;
  // A merge that ends between two polls moves the kill to just after it.
  const onProgress = ({ phase }: CompactProgress): void => {
    if (phase !== 'waiting') killed ??= cluster.kill('s3');
  };
  await whileWriting(Promise.allSettled([db.admin.compact('s3', { onProgress })]));
  expect(killed).toBeDefined();
  await killed;
  expect(await cluster.run(['compact', 's3'])).toMatchObject({
    code: 1,
    err: expect.stringContaining('store s3 is down'),
  });
  await cluster.revive('s3');
  await expectAllRecordsOn('s3');
  expect((await cluster.run(['compact', 's3'])).out).toMatch(/^compacted the state of s3 from .+ to .+ MiB/);
  expect(diskBytes('s3')).toBeLessThan(1.05 * KEPT * VALUE_BYTES);
});

test('compact refuses an unknown store and a dry run', async () => {
  await expect(db.admin.compact('s9')).rejects.toMatchObject({
    reason: 'unknown-store',
    outcome: 'not-applied',
  });
  await expect(db.admin.compact('s1', { plan: true } as never)).rejects.toThrow('no dry run');
});
