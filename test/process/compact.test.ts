import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { connect, type Db } from '@flotilla/client';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Fleet } from './harness/fleet.ts';
import { removeDirectories } from './harness/resources.ts';
import { health, until } from './harness/waits.ts';

const VALUE_BYTES = 50_000;
const KEPT = 200;
let fleet: Fleet;
let db: Db;
/** Acknowledged writes of `whileWriting`. */
let written = 0;

const statePath = (store: string, name: string): string => join(fleet.data(store), 'state', name);
const diskBytes = (store: string): number => statSync(statePath(store, 'data.mdb')).blocks * 512;

beforeAll(async () => {
  fleet = await Fleet.bootstrap({ stores: 3, shards: 4 });
  db = await connect({ endpoints: fleet.endpoints });
  await db.admin.join({ 1: ['s1', 's2', 's3'] });
  await db.admin.policy({ autoCompact: false });
  const value = new Uint8Array(VALUE_BYTES).fill(7);
  for (let at = 0; at < KEPT; at += 10) {
    const keys = Array.from({ length: 40 }, (_, more) => `${more < 10 ? 'kept' : 'mistake'}/${at}/${more}`);
    await Promise.all(keys.map((key) => db.put(key, value)));
  }
  // Verification writes a checkpoint on every store.
  await db.admin.verify();
  await db.deleteRange({ prefix: 'mistake/' });
});

afterAll(async () => {
  await db.close();
  await fleet.end();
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
  await health(fleet, 'Healthy');
  expect(await db.admin.verify()).toMatchObject({ result: 'verified', verified: 6 });
  await db.admin.transferLeader(1, store);
  expect([await db.count({ prefix: 'kept/' }), await db.count({ prefix: 'new/' })]).toEqual([KEPT, written]);
}

test('compact shrinks the state file during writes, and a kill afterwards loses nothing', async () => {
  await db.admin.transferLeader(1, 's2');
  const before = diskBytes('s2');
  const { code, out } = await whileWriting(fleet.run(['compact', 's2', '--json']));
  expect(code).toBe(0);
  const { store, bytesBefore, bytesAfter } = JSON.parse(out);
  expect(store).toBe('s2');
  expect(bytesAfter).toBeLessThan(bytesBefore / 2);
  expect(diskBytes('s2')).toBeLessThan(before / 2);
  await fleet.kill('s2');
  await fleet.revive('s2');
  await expectAllRecordsOn('s2');
});

test('a kill during the copy loses nothing, and the store can be compacted again', async () => {
  const copy = statePath('s3', 'compaction');
  const formerFile = statSync(statePath('s3', 'data.mdb')).ino;
  // A copy that ends between two polls moves the kill to just after the switch.
  const hasStarted = (): boolean =>
    existsSync(copy) || statSync(statePath('s3', 'data.mdb')).ino !== formerFile;
  const killed = until('the copy to start', () => hasStarted() || undefined).then(() => fleet.kill('s3'));
  await whileWriting(Promise.all([fleet.run(['compact', 's3']), killed]));
  expect(await fleet.run(['compact', 's3'])).toMatchObject({
    code: 1,
    err: expect.stringContaining('store s3 is down'),
  });
  await fleet.revive('s3');
  expect(existsSync(copy)).toBe(false);
  await expectAllRecordsOn('s3');
  expect((await fleet.run(['compact', 's3'])).out).toMatch(
    /^compacted the state file of s3 from .+ to .+ MiB/,
  );
});

test('compact refuses an unknown store and a dry run', async () => {
  await expect(db.admin.compact('s9')).rejects.toMatchObject({
    reason: 'unknown-store',
    outcome: 'not-applied',
  });
  await expect(db.admin.compact('s1', { plan: true } as never)).rejects.toThrow('no dry run');
});
