import { ConflictError, DuplicateError } from '@flotilla/client';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { bareIssuesOf, interrupted, issuesOf, keysOf, numbersOf, seed, withDb } from './fixture.ts';

/** Orders of writes, builds and drops that random runs rarely reach. */

const tenant = 'acme';

test('the first write of a partition conflicts with a build that could not find it', () =>
  withDb(async (db) => {
    await seed(db, 1);
    const tx = db.begin();
    await bareIssuesOf(db).in(tx).insert({ tenant: 'new', number: 1 });
    await issuesOf(db).buildIndexes();
    await expect(tx.commit()).rejects.toThrow(ConflictError);
  }));

test('an insert maintains an index that was built after its client had last read the partition', () =>
  withDb(async (db, cluster) => {
    await seed(db, 1);
    const older = bareIssuesOf(cluster.client());
    await older.insert({ tenant, number: 1 });
    await issuesOf(db).buildIndexes();
    await older.insert({ tenant, number: 2 });
    expect(numbersOf(await issuesOf(db).list('byStatus', { tenant }))).toEqual([0, 1, 2]);
  }));

test('an index that joins an unfinished build gets the records before its position', () =>
  withDb(async (db) => {
    const issues = issuesOf(db);
    await seed(db, 150);
    await expect(issues.buildIndexes(interrupted())).rejects.toThrow('aborted');
    await issues.dropIndex('bySlug');
    await issues.buildIndexes();
    expect(await issues.count('bySlug', { tenant })).toBe(150);
  }));

test('a record that a build has not reached leaves the unique entry of its duplicate', () =>
  withDb(async (db) => {
    const issues = issuesOf(db);
    await seed(db, 150);
    await bareIssuesOf(db).update({ tenant, number: 140 }, { slug: 's3' });
    await expect(issues.buildIndexes(interrupted())).rejects.toThrow('aborted');
    await issues.delete({ tenant, number: 140 });
    await issues.buildIndexes();
    expect(numbersOf(await issues.list('bySlug', { tenant, slug: 's3' }))).toEqual([3]);
  }));

test('a build finds duplicates that one step reads together', () =>
  withDb(async (db) => {
    await seed(db, 2);
    await bareIssuesOf(db).update({ tenant, number: 1 }, { slug: 's0' });
    await expect(issuesOf(db).buildIndexes()).rejects.toThrow(DuplicateError);
  }));

test('a build visits the partitions again if the catalog has changed meanwhile', () =>
  withDb(async (db, cluster) => {
    await seed(db, 1);
    const builder = bareIssuesOf(cluster.client({ name: 'builder' }));
    cluster.slow('builder', 's1', 50);
    const key = 'collection/catalog/issues';
    const catalog = (await db.get(key))?.json<object>();
    const indexes = [{ name: 'bySlug', fields: ['slug'], unique: true, state: 'building' }];
    // Another process adds an index after the only partition was visited, and then stops.
    let added: Promise<unknown> | undefined;
    await builder.buildIndexes({
      onProgress() {
        added ??= db.put(key, JSON.stringify({ ...catalog, indexes }));
      },
    });
    await added;
    expect(await issuesOf(db).count('bySlug', { tenant })).toBe(1);
  }));

test('dropping the indexes of an unfinished build leaves none of its keys', () =>
  withDb(async (db) => {
    const issues = issuesOf(db);
    await seed(db, 150);
    const before = await keysOf(db);
    await expect(issues.buildIndexes(interrupted())).rejects.toThrow('aborted');
    for (const name of ['bySlug', 'byStatus']) await issues.dropIndex(name);
    expect(await keysOf(db)).toEqual(before);
  }));

test('a page in a transaction sees no part of a write that was called after it', () =>
  withDb(async (db) => {
    const issues = issuesOf(db);
    await issues.insert({ tenant, number: 1 });
    const [page] = await db.transaction((tx) =>
      Promise.all([
        issues.in(tx).list('byStatus', { tenant }),
        issues.in(tx).update({ tenant, number: 1 }, { updatedAt: 5 }),
      ]),
    );
    expect(page.items).toMatchObject([{ number: 1, updatedAt: 0 }]);
  }));

test('a partition that appears during a transaction is a conflict, and needs no repair', () =>
  withDb(async (db) => {
    const issues = issuesOf(db);
    const tx = db.begin();
    expect(await issues.in(tx).delete({ tenant, number: 1 })).toBe(false);
    await issues.insert({ tenant, number: 2 });
    await issues.in(tx).count('byStatus', { tenant });
    await expect(tx.commit()).rejects.toThrow(ConflictError);
  }));

test('the first transaction of a collection does not take a round trip for each record', () =>
  withDb(async (db, cluster) => {
    cluster.slow('c1', 's1', 50);
    await db.count();
    const startMs = cluster.now();
    await seed(db, 50);
    expect(cluster.now() - startMs).toBeLessThan(1_500);
  }));

test('a step of a migration can end with a key of the greatest length', () =>
  withDb(async (db) => {
    const names = db.collection('names', { schema: z.object({ name: z.string() }), key: 'name' });
    const longest = 'a'.repeat(1_024 - 'collection/all/names/record/~#'.length);
    const all = [...Array.from({ length: 99 }, (_, at) => String(at)), longest, 'b'];
    await db.transaction((tx) => Promise.all(all.map((name) => names.in(tx).insert({ name }))));
    expect(await names.migrate('none', (record) => record)).toMatchObject({ records: 101 });
  }));

test('a page without a partition has a record that moves within its index', () =>
  withDb(async (db, cluster) => {
    const declaration = {
      schema: z.object({ id: z.int(), rank: z.int() }),
      key: 'id',
      indexes: { byRank: ['rank'] },
    } as const;
    const writer = db.collection('users', declaration);
    const reader = cluster.client({ name: 'reader' }).collection('users', declaration);
    await writer.insert({ id: 1, rank: 0 });
    await reader.list('byRank', {});
    cluster.slow('reader', 's1', 50);
    const page = reader.list('byRank', {});
    for (let rank = 1; rank <= 20; rank++) {
      await writer.update({ id: 1 }, { rank });
      await cluster.advance(20);
    }
    expect((await page).items).toHaveLength(1);
  }));
