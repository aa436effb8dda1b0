import { connect, type Db } from '@flotilla/client';
import { afterAll, beforeAll } from 'vitest';
import { workingTree } from '../../support/process/checkout.ts';
import { removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { settled } from '../../support/process/shards.ts';

/** Runs a store with two groups for the tests of a file. The returned function gives its client. */
export function useClient(layout: 'hash' | 'range' = 'hash'): () => Db {
  let db: Db;
  beforeAll(async () => {
    const shards = layout === 'hash' ? '--shards=4' : '--layout=range';
    const { address } = await workingTree.startStore('s1', temporaryDirectory(), '--bootstrap=s1', shards);
    db = await connect({ endpoints: address, timeout: 120_000 });
    await db.admin.join({ 1: ['s1'], 2: ['s1'] });
    await settled(db);
  });
  afterAll(async () => {
    await db?.close();
    await endAll();
    removeDirectories();
  });
  return () => db;
}

/** More keys than a client may have pending calls, in ascending order. */
export function manyKeys(): string[] {
  return Array.from({ length: 66_000 }, (_, at) => String(at).padStart(5, '0'));
}
