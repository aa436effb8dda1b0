import { AbortedError, type Db, IndexNotReadyError } from '@flotilla/client';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { bareIssuesOf, Issue, interrupted, issuesOf, keysOf, numbersOf, seed, withDb } from './fixture.ts';

const tenant = 'acme';

test('an index is refused until its build has finished, which continues where it stopped', () =>
  withDb(async (db) => {
    const [issues, older] = [issuesOf(db), bareIssuesOf(db)];
    await seed(db, 250);
    await expect(issues.buildIndexes(interrupted())).rejects.toThrow(AbortedError);
    await expect(issues.list('byStatus', { tenant })).rejects.toThrow(IndexNotReadyError);
    await expect(issues.count('byStatus', { tenant })).rejects.toThrow(IndexNotReadyError);
    for (const number of [5, 200]) await older.update({ tenant, number }, { status: 'closed' });
    await older.insert({ tenant, number: -1, status: 'closed' });
    await older.insert({ tenant: 'new', number: 1 });
    expect(await issues.buildIndexes()).toEqual({ partitions: 2, records: 150 });
    expect(numbersOf(await issues.list('byStatus', { tenant, status: 'closed' }))).toEqual([-1, 5, 200]);
    expect([
      await issues.count('byStatus', { tenant }),
      await issues.count('bySlug', { tenant: 'new' }),
    ]).toEqual([251, 1]);
    expect(await older.buildIndexes()).toEqual({ partitions: 2, records: 0 });
    expect([await older.dropIndex('bySlug'), await older.dropIndex('bySlug')]).toEqual([true, false]);
    await expect(issues.list('bySlug', { tenant })).rejects.toThrow(IndexNotReadyError);
    expect((await keysOf(db)).filter((key) => key.includes('bySlug'))).toEqual([]);
  }));

test('a duplicate refuses no writer during a build, ends it, and leaves no partition with the index', () =>
  withDb(async (db) => {
    const [issues, older] = [issuesOf(db), bareIssuesOf(db)];
    await seed(db, 150);
    await expect(issues.buildIndexes(interrupted())).rejects.toThrow(AbortedError);
    await older.insert({ tenant: 'new', number: 1, slug: 'a' });
    await older.insert({ tenant, number: -1, slug: 's3' });
    await expect(issues.buildIndexes()).rejects.toThrow(/number\\?":-1.*number\\?":3.*"bySlug"/);
    await older.insert({ tenant: 'new', number: 2, slug: 'a' });
    expect((await keysOf(db)).filter((key) => key.includes('bySlug'))).toEqual([]);
  }));

test('one name cannot have two definitions', () =>
  withDb(async (db) => {
    await issuesOf(db).insert({ tenant, number: 1 });
    const other = db.collection('issues', {
      schema: Issue,
      partition: 'tenant',
      key: 'number',
      indexes: { byStatus: ['status'] },
    });
    await expect(other.buildIndexes()).rejects.toThrow('give the new index another name');
    await expect(other.list('byStatus', { tenant })).rejects.toThrow('give the new index another name');
    await other.dropIndex('byStatus');
    await other.buildIndexes();
    expect(await other.count('byStatus', { tenant, status: 'open' })).toBe(1);
  }));

test('a record without a new field is found by its default, also if older code writes it later', () =>
  withDb(async (db) => {
    await seed(db, 2);
    const schema = Issue.extend({ priority: z.int().default(3) });
    const newer = db.collection('issues', {
      schema,
      partition: 'tenant',
      key: 'number',
      indexes: { byPriority: ['priority'] },
    });
    await newer.buildIndexes();
    await bareIssuesOf(db).insert({ tenant, number: 2 });
    await newer.update({ tenant, number: 0 }, { priority: 1 });
    expect(numbersOf(await newer.list('byPriority', { tenant, priority: 3 }))).toEqual([1, 2]);
  }));

test('a build refuses a field that the schema reads as another value, until a migration stores it', () =>
  withDb(async (db) => {
    const schema = z.object({ id: z.int(), email: z.string() });
    await db.collection('users', { schema, key: 'id' }).insert({ id: 1, email: 'Ada@example.com' });
    const users = db.collection('users', {
      schema: schema.extend({ email: z.string().toLowerCase() }),
      key: 'id',
      indexes: { byEmail: ['email'] },
    });
    await expect(users.buildIndexes()).rejects.toThrow('store that value with migrate(');
    await users.migrate('lower', (user) => user);
    await users.buildIndexes();
    expect(await users.count('byEmail', { email: 'ada@example.com' })).toBe(1);
  }));

test('a migration changes each record once, across interruptions, repeats and new partitions', () =>
  withDb(async (db) => {
    const issues = issuesOf(db);
    await seed(db, 250);
    await issues.buildIndexes();
    const add = (issue: { updatedAt: number }) => ({ ...issue, updatedAt: issue.updatedAt + 1 });
    await expect(issues.migrate('add', add, interrupted())).rejects.toThrow(AbortedError);
    await issues.insert({ tenant: 'new', number: 1, updatedAt: 1 });
    await Promise.all([issues.migrate('add', add), issues.migrate('add', add)]);
    expect(await issues.migrate('add', add)).toEqual({ partitions: 2, records: 0 });
    const counts = [tenant, 'new'].map((each) =>
      issues.count('byStatus', { tenant: each, status: 'open', updatedAt: 1 }),
    );
    expect(await Promise.all(counts)).toEqual([250, 1]);
    await expect(issues.migrate('lose', () => ({ tenant }))).rejects.toThrow('is invalid');
  }));

const plain = z.object({ id: z.int(), email: z.string(), plan: z.string().optional() });
const users = <S extends z.ZodType<z.output<typeof plain>>>(db: Db, schema: S) =>
  db.collection('users', {
    schema: schema as z.ZodType<z.output<typeof plain>>,
    key: 'id',
    indexes: { byEmail: ['email'], byPlan: ['plan'] },
  });

test.each([
  ['byEmail', { email: 'ada@example.com' }, plain.extend({ email: z.string().toLowerCase() })],
  ['byPlan', { plan: 'free' }, plain.extend({ plan: z.string().default('free') })],
] as const)(
  'a record is invalid while the schema reads it otherwise than %s has it',
  (index, where, schema) =>
    withDb(async (db) => {
      await users(db, plain).insert({ id: 1, email: 'Ada@example.com' });
      const newer = users(db, schema);
      for (const read of [
        () => newer.get({ id: 1 }),
        () => newer.list('byPlan', {}),
        () => newer.scan().toArray(),
      ])
        await expect(read()).rejects.toThrow('is stored as another value');
      await newer.migrate('again', (user) => user);
      expect((await newer.list(index, where)).items).toMatchObject([where]);
    }),
);

test('code that declares a unique index stores no new value in a partition that lacks it', () =>
  withDb(async (db) => {
    const issues = issuesOf(db);
    await seed(db, 1);
    await expect(issues.insert({ tenant, number: 1, slug: 's0' })).rejects.toThrow(IndexNotReadyError);
    await issues.insert({ tenant, number: 2 });
    await issues.update({ tenant, number: 0 }, { status: 'closed' });
    await issues.buildIndexes();
    await expect(issues.insert({ tenant, number: 1, slug: 's0' })).rejects.toMatchObject({ index: 'bySlug' });
  }));

test('after a failed build, the code that declares the index can write, and correct the duplicate', () =>
  withDb(async (db) => {
    const issues = issuesOf(db);
    await seed(db, 2);
    await bareIssuesOf(db).update({ tenant, number: 1 }, { slug: 's0' });
    await expect(issues.buildIndexes()).rejects.toThrow('change one of them');
    await issues.insert({ tenant: 'new', number: 1, slug: 'a' });
    await issues.update({ tenant, number: 1 }, { slug: 's1' });
    await issues.buildIndexes();
    await expect(issues.insert({ tenant: 'new', number: 2, slug: 'a' })).rejects.toMatchObject({
      index: 'bySlug',
    });
    expect((await db.get('collection/catalog/issues'))?.json()).toMatchObject({ failed: [] });
  }));

test('an index keeps the default that it was built with, unless that is generated', () =>
  withDb(async (db) => {
    const base = z.object({ id: z.int() });
    const open = (owner: z.ZodDefault<z.ZodString> | z.ZodOptional<z.ZodString>) =>
      db.collection('tasks', { schema: base.extend({ owner }), key: 'id', indexes: { byOwner: ['owner'] } });
    await db.collection('tasks', { schema: base, key: 'id' }).insert({ id: 1 });
    let next = 0;
    await expect(open(z.string().default(() => `u${next++}`)).buildIndexes()).rejects.toThrow('migrate(');
    await open(z.string().default('triage')).buildIndexes();
    const optional = open(z.string().optional());
    await expect(optional.insert({ id: 2 })).rejects.toThrow('give the index another name');
    await expect(optional.list('byOwner', { owner: 'triage' })).rejects.toThrow(
      'give the index another name',
    );
  }));
