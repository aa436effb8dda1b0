import type { Db, Snapshot } from '@flotilla/client';
import { expect } from 'vitest';
import { ClusterFixture, type ClusterOptions, TWO_GROUPS } from '../../support/store/cluster.ts';

export const KEYS = Array.from({ length: 20 }, (_, at) => `a/${10 + at}`);

export const lost = (reason: string) => ({ code: 'FLOTILLA_SNAPSHOT_LOST', reason });

export function fill(db: Db, value: string): Promise<unknown> {
  return db.putMany(KEYS.map((key) => [key, value]));
}

/** Runs the program on two groups, in which each of `KEYS` has the value `old`. */
export function withKeys(
  program: (db: Db, cluster: ClusterFixture) => Promise<void>,
  options: ClusterOptions = {},
): Promise<void> {
  const shardCount = options.layout === 'range' ? 1 : 4;
  return ClusterFixture.start({ shardCount, groups: TWO_GROUPS, ...options }).drive(async (cluster) => {
    const db = await cluster.connect();
    await fill(db, 'old');
    await program(db, cluster);
    expect(cluster.fatal()).toEqual([]);
  });
}

/** Checks that each kind of read finds `KEYS` with the value. */
export async function expectAll(snapshot: Snapshot, value = 'old'): Promise<void> {
  const records = await Array.fromAsync(snapshot.scan({ prefix: 'a/' }));
  expect(records.map((record) => [record.key, record.text()])).toEqual(KEYS.map((key) => [key, value]));
  expect((await snapshot.getMany(KEYS)).map((record) => record?.text())).toEqual(KEYS.map(() => value));
  expect(await snapshot.count({ prefix: 'a/' })).toBe(KEYS.length);
}

export function openPins({ stores }: ClusterFixture): number {
  return stores.reduce((sum, store) => sum + (store.isRunning ? (store.node.stats().pins?.open ?? 0) : 0), 0);
}
