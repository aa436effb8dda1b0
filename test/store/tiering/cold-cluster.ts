import type { Db, TierStatus } from '@flotilla/client';
import type { StoreStats, TierTuning } from '@flotilla/store';
import { expect } from 'vitest';
import { ClusterFixture, TWO_GROUPS } from '../../support/store/cluster.ts';

// A cluster with cold values, and waits for its passes.

export const SIZE = 1_000;
export const KEYS = Array.from({ length: 40 }, (_, at) => `old/${String(at).padStart(2, '0')}`);
export const [FIRST = '', SECOND = ''] = KEYS;
export const COLD_BYTES = KEYS.length * SIZE;
export const valueFor = (key: string): string => key.padEnd(SIZE, key);

export function start(tuning: Partial<TierTuning> = {}, layout: 'hash' | 'range' = 'hash'): ClusterFixture {
  const tierTuning = { uploadLifeMs: 1_000, graceMs: 100, retentionMs: 0, ...tuning };
  return ClusterFixture.start({
    layout,
    shardCount: layout === 'hash' ? 4 : 1,
    groups: TWO_GROUPS,
    tierTuning,
  });
}

export function sleep(cluster: ClusterFixture, ms: number): Promise<void> {
  return new Promise((resolve) => cluster.time.set(ms, resolve));
}

export async function statusWhen(
  cluster: ClusterFixture,
  db: Db,
  holds: (status: TierStatus) => boolean,
): Promise<TierStatus> {
  for (let left = 200; ; left--) {
    const status = await db.admin.tierStatus();
    if (holds(status)) return status;
    if (left === 0) throw new Error(`not reached: ${JSON.stringify(status)}`);
    cluster.run(100);
  }
}

/** Waits for the passes and the collection of a run. */
export function finished(
  cluster: ClusterFixture,
  db: Db,
  { configNumber }: { configNumber: number },
): Promise<TierStatus> {
  return statusWhen(cluster, db, ({ collection }) => (collection?.run ?? 0) >= configNumber);
}

export const run = async (cluster: ClusterFixture, db: Db) => finished(cluster, db, await db.admin.tierRun());
export const coldBytes = ({ groups }: TierStatus): number =>
  groups.reduce((sum, group) => sum + group.coldBytes, 0);
export const storedBytes = ({ objectStore }: ClusterFixture): number =>
  [...objectStore.objects].reduce(
    (sum, [name, bytes]) => sum + (name.includes('/values/') ? bytes.length : 0),
    0,
  );

export function counter({ stores }: ClusterFixture, name: keyof NonNullable<StoreStats['tiering']>): number {
  return stores.reduce((sum, { node }) => sum + (node.stats().tiering?.[name] ?? 0), 0);
}

export async function configure(cluster: ClusterFixture): Promise<Db> {
  const db = await cluster.connect();
  await Promise.all([...KEYS, 'new'].map((key) => db.put(key, valueFor(key))));
  await db.admin.tierInit('/cold');
  await db.admin.tierSet('old/', 0);
  return db;
}

/** Runs the program on a cluster in which all of `KEYS` are cold, and the key `new` is local. */
export function withColdValues(
  program: (db: Db, cluster: ClusterFixture) => Promise<void>,
  cluster = start(),
): Promise<void> {
  return cluster.drive(async () => {
    const db = await configure(cluster);
    expect(coldBytes(await run(cluster, db))).toBe(COLD_BYTES);
    await program(db, cluster);
    expect(cluster.fatal()).toEqual([]);
  });
}

export async function expectValues(db: Db, keys = KEYS): Promise<void> {
  const records = await Array.fromAsync(db.scan({ prefix: 'old/' }));
  expect(records.map((record) => [record.key, record.text()])).toEqual(
    keys.map((key) => [key, valueFor(key)]),
  );
}
