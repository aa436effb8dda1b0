import { DuplicateError, InvalidValueError } from '@flotilla/client';
import { expect, expectTypeOf, test } from 'vitest';
import { z } from 'zod';
import { bareIssuesOf, Issue, issuesOf, keysOf, numbersOf, withDb } from './fixture.ts';

const tenant = 'acme';
const first = { tenant, number: 1 };

test('the stored keys and values are those of layout 1', () =>
  withDb(async (db) => {
    await issuesOf(db).insert({ tenant: 'a{c}me', number: 17, slug: 'A b/c', updatedAt: -1.5 });
    const indexes =
      '[{"name":"byStatus","fields":["status","updatedAt"],"unique":false,"state":"ready"},{"name":"bySlug","fields":["slug"],"unique":true,"state":"ready"}]';
    const definition = `"layout":1,"partition":"tenant","key":["number"],"indexes":${indexes}`;
    const prefix = 'collection/{a~7Bc~7Dme}/issues/';
    expect((await db.scan().toArray()).map((record) => [record.key, record.text()])).toEqual([
      ['collection/catalog/issues', `{${definition},"migrations":[]}`],
      [`${prefix}definition`, `{${definition}}`],
      [`${prefix}index/bySlug/~a%20b//c#`, 'b17#'],
      [`${prefix}index/byStatus/~open#Z8.4~#b17#`, 'b17#'],
      [
        `${prefix}record/b17#`,
        '{"tenant":"a{c}me","number":17,"slug":"a b/c","updatedAt":-1.5,"status":"open"}',
      ],
    ]);
  }));

test('each write moves the entries of its record', () =>
  withDb(async (db) => {
    const issues = issuesOf(db);
    const open = async () => numbersOf(await issues.list('byStatus', { tenant, status: 'open' }));
    for (const number of [1, 2, 3]) await issues.insert({ tenant, number, updatedAt: 10 - number });
    await issues.insert({ tenant: 'other', number: 4 });
    expect(await open()).toEqual([3, 2, 1]);
    expect(await issues.update({ tenant, number: 2 }, { status: 'closed' })).toMatchObject({
      status: 'closed',
      updatedAt: 8,
    });
    await issues.update({ tenant, number: 3 }, (issue) => ({ ...issue, updatedAt: 20 }));
    expect(await open()).toEqual([1, 3]);
    await issues.put({ tenant, number: 2 });
    expect([await issues.delete(first), await issues.delete(first), await issues.update(first, {})]).toEqual([
      true,
      false,
      undefined,
    ]);
    expect([
      await open(),
      await issues.count('byStatus', { tenant }),
      await issues.count('primary', { tenant }),
    ]).toEqual([[2, 3], 2, 2]);
    expect((await issues.getMany([first, { tenant, number: 3 }])).map((issue) => issue?.number)).toEqual([
      undefined,
      3,
    ]);
  }));

test('a duplicate names its index and the existing record, and nulls are not duplicates', () =>
  withDb(async (db) => {
    const issues = issuesOf(db);
    await issues.insert({ ...first, slug: 'Bug' });
    for (const number of [2, 3]) await issues.insert({ tenant, number });
    await issues.insert({ tenant: 'other', number: 1, slug: 'bug' });
    const before = await keysOf(db);
    await expect(issues.insert(first)).rejects.toMatchObject({
      index: 'primary',
      key: first,
      outcome: 'not-applied',
    });
    for (const writer of [issues, bareIssuesOf(db)]) {
      await expect(writer.insert({ tenant, number: 4, slug: 'BUG' })).rejects.toMatchObject({
        index: 'bySlug',
        key: first,
      });
      await expect(writer.update({ tenant, number: 2 }, { slug: 'BUG' })).rejects.toThrow(DuplicateError);
    }
    expect(await keysOf(db)).toEqual(before);
  }));

test('ranges and cursors select by value, in both directions', () =>
  withDb(async (db) => {
    const issues = issuesOf(db);
    for (const number of [-20, -1, 0, 2, 10, 100])
      await issues.insert({ tenant, number, updatedAt: number / 4 });
    const where = { tenant, status: 'open' } as const;
    const range = async (updatedAt: object) =>
      numbersOf(await issues.list('byStatus', { ...where, updatedAt }));
    expect(await range({ gt: -0.25, lte: 2.5 })).toEqual([0, 2, 10]);
    expect(await range({ gte: -0.25, lt: 2.5 })).toEqual([-1, 0, 2]);
    expect(await range({ gt: 3, lt: 1 })).toEqual([]);
    expect(numbersOf(await issues.list('bySlug', { tenant, slug: { lt: 'z' } }))).toEqual([]);
    expect(numbersOf(await issues.list('primary', { tenant, number: { gte: 2 } }))).toEqual([2, 10, 100]);
    for (const reverse of [false, true]) {
      const pages: number[][] = [];
      let cursor: string | undefined;
      do {
        const page = await issues.list('byStatus', where, { reverse, limit: 3, cursor });
        pages.push(numbersOf(page));
        cursor = page.cursor;
      } while (cursor !== undefined);
      expect(pages).toEqual(
        reverse
          ? [
              [100, 10, 2],
              [0, -1, -20],
            ]
          : [
              [-20, -1, 0],
              [2, 10, 100],
            ],
      );
    }
    const { cursor } = await issues.list('byStatus', where, { limit: 1 });
    await expect(issues.list('byStatus', { tenant, status: 'closed' }, { cursor })).rejects.toThrow(
      'not from this query',
    );
  }));

test('a page of large records is complete', () =>
  withDb(async (db) => {
    const notes = db.collection('notes', {
      schema: z.object({ id: z.int(), size: z.int(), text: z.string() }),
      partition: 'size',
      key: 'id',
      indexes: { all: ['id'] },
    });
    for (const id of [1, 2, 3]) await notes.insert({ id, size: 1, text: 'x'.repeat(600_000) });
    for (const index of ['primary', 'all'] as const)
      expect((await notes.list(index, { size: 1 })).items).toHaveLength(3);
  }));

test('what could widen a call or change a key is refused, also by the types', () =>
  withDb(async (db) => {
    const issues = issuesOf(db);
    expectTypeOf(await issues.insert(first)).toEqualTypeOf<z.output<typeof Issue>>();
    // @ts-expect-error The index is not declared.
    await expect(issues.list('byOwner', { tenant })).rejects.toThrow('declares no index');
    // @ts-expect-error The partition is missing.
    await expect(issues.list('byStatus', { status: 'open' })).rejects.toThrow('"tenant"');
    // @ts-expect-error The first field is missing.
    await expect(issues.list('byStatus', { tenant, updatedAt: 1 })).rejects.toThrow(
      'only within one value of "status"',
    );
    // @ts-expect-error The index lacks the field.
    await expect(issues.list('byStatus', { tenant, slug: 'a' })).rejects.toThrow('has no field "slug"');
    // @ts-expect-error The value is undefined.
    await expect(issues.list('byStatus', { tenant, status: undefined })).rejects.toThrow('with undefined');
    // @ts-expect-error The schema has no such status.
    expect((await issues.list('byStatus', { tenant, status: 'new' })).items).toEqual([]);
    // @ts-expect-error A key has no conditions.
    await expect(issues.delete({ ...first, status: 'closed' })).rejects.toThrow('has no field "status"');
    await expect(issues.update(first, { status: undefined })).rejects.toThrow('omit it to keep its value');
    await expect(issues.update(first, { number: 2 })).rejects.toThrow('cannot change');
    // @ts-expect-error The schema has no such field.
    const byTitle = db.collection('issues', { schema: Issue, partition: 'tenant', key: 'title' });
    await expect(byTitle.get({ tenant, title: 'a' } as never)).rejects.toThrow('is stored with');
    await expect(issues.insert({ tenant, number: 2, slug: 'x'.repeat(1_000) })).rejects.toThrow(
      'more than 1024 bytes',
    );
  }));

test('older code keeps the fields of newer code, and a generated key is stored', () =>
  withDb(async (db) => {
    let next = 0;
    const V1 = z.object({ id: z.int().default(() => ++next), name: z.string() });
    const older = db.collection('users', { schema: V1, key: 'id' });
    const newer = db.collection('users', {
      schema: V1.extend({ born: z.coerce.date() }),
      key: 'id',
      indexes: { byBirth: ['born'] },
    });
    const born = new Date('1815-12-10');
    const { id } = await newer.insert({ name: 'A', born: '1815-12-10' });
    await older.update({ id }, { name: 'Ad' });
    await older.put({ id, name: 'Ada' });
    expect((await newer.list('byBirth', { born })).items).toEqual([{ id, name: 'Ada', born }]);
  }));

test('a page omits a record that another program has changed, and can skip an invalid one', () =>
  withDb(async (db) => {
    const issues = issuesOf(db);
    for (const number of [1, 2, 3, 4]) await issues.insert({ tenant, number });
    const prefix = 'collection/{acme}/issues/record/';
    await db.put(`${prefix}a1#`, JSON.stringify({ ...first, status: 'closed' }));
    await db.put(`${prefix}a2#`, 'not JSON');
    await db.delete(`${prefix}a3#`);
    await expect(issues.list('byStatus', { tenant })).rejects.toThrow(InvalidValueError);
    const invalid: string[] = [];
    const page = await issues.list(
      'byStatus',
      { tenant, status: 'open' },
      { onInvalid: ({ key }) => invalid.push(key) },
    );
    expect([numbersOf(page), invalid]).toEqual([[4], [`${prefix}a2#`]]);
  }));

test('a partition without its definition is refused', () =>
  withDb(async (db) => {
    const issues = issuesOf(db);
    for (const number of [1, 2]) await issues.insert({ tenant, number });
    await db.delete('collection/{acme}/issues/definition');
    const calls = [
      issues.insert({ tenant, number: 3 }),
      issues.delete(first),
      issues.list('byStatus', { tenant }),
      issues.count('byStatus', { tenant }),
    ];
    await Promise.all(calls.map((call) => expect(call).rejects.toThrow('has keys but no definition')));
  }));

test('the writes of a transaction are ordered, awaited by its commit, and seen by its reads', () =>
  withDb(async (db) => {
    const issues = issuesOf(db.namespace('app/'));
    await db.transaction(async (tx) => {
      void issues.in(tx).insert({ ...first, slug: 'a' });
      void issues.in(tx).update(first, { slug: 'b' });
      expect(numbersOf(await issues.in(tx).list('bySlug', { tenant, slug: 'b' }))).toEqual([1]);
      void issues.in(tx).insert({ tenant, number: 2, slug: 'a' });
    });
    expect(numbersOf(await issues.list('bySlug', { tenant }))).toEqual([2, 1]);
    const both = db.transaction((tx) =>
      Promise.allSettled([3, 4].map((number) => issues.in(tx).insert({ tenant, number, slug: 'c' }))),
    );
    await expect(both).rejects.toThrow(DuplicateError);
    expect(await issues.count('bySlug', { tenant })).toBe(2);
  }));

test('a snapshot keeps its records, and a watch reports keys as fields', () =>
  withDb(async (db) => {
    const issues = issuesOf(db);
    await issues.insert(first);
    await using snapshot = await db.snapshot({ prefix: 'collection/{acme}/' });
    const watch = issues.watch({ tenant });
    await watch.ready;
    await issues.insert({ tenant, number: -7 });
    await issues.delete(first);
    const then = issues.at(snapshot);
    expect([
      numbersOf(await then.list('byStatus', { tenant })),
      await then.count('bySlug', { tenant }),
      (await then.get(first))?.number,
    ]).toEqual([[1], 1, 1]);
    const events: unknown[] = [];
    for await (const { type, key, value } of watch) if (events.push([type, key, value?.status]) === 2) break;
    expect(events).toEqual([
      ['put', { tenant, number: -7 }, 'open'],
      ['delete', first, undefined],
    ]);
  }));

test('a scan has the records of all partitions, and none of other collections', () =>
  withDb(async (db) => {
    const issues = issuesOf(db);
    const others = db.collection('drafts', { schema: Issue, partition: 'tenant', key: 'number' });
    await db.transaction((tx) =>
      Promise.all(Array.from({ length: 210 }, (_, number) => others.in(tx).insert({ tenant: 'b', number }))),
    );
    for (const each of ['a', 'b', 'b2', 'c']) await issues.insert({ tenant: each, number: 1 });
    await using snapshot = await db.snapshot({ prefix: 'collection/' });
    await issues.delete({ tenant: 'a', number: 1 });
    const scans = await Promise.all([issues.scan().toArray(), issues.at(snapshot).scan().toArray()]);
    expect(scans.map((records) => records.map((issue) => issue.tenant).sort())).toEqual([
      ['b', 'b2', 'c'],
      ['a', 'b', 'b2', 'c'],
    ]);
  }));

test('a cursor continues after an entry of the greatest length', () =>
  withDb(async (db) => {
    const issues = issuesOf(db);
    const length = 1_024 - 'collection/{acme}/issues/index/bySlug/~#'.length;
    for (const [number, letter] of ['a', 'b'].entries())
      await issues.insert({ tenant, number, slug: letter.repeat(length) });
    const { cursor } = await issues.list('bySlug', { tenant }, { limit: 1 });
    expect(numbersOf(await issues.list('bySlug', { tenant }, { cursor, limit: 1_000 }))).toEqual([1]);
  }));

test('concurrent first writes of a partition do not conflict, and its tag is the value as typed', () =>
  withDb(async (db, cluster) => {
    const issues = issuesOf(db);
    await issues.insert(first);
    cluster.slowDisk('s1', 20);
    const inserts = Array.from({ length: 100 }, (_, number) =>
      issues.insert({ tenant: 'Big Co #1', number }, { timeout: 400 }),
    );
    await Promise.all(inserts);
    expect(await db.count({ prefix: 'collection/{Big Co #1}/issues/record/' })).toBe(100);
  }));

test('a write that waits for the first one of its partition keeps its own timeout and signal', () =>
  withDb(async (db, cluster) => {
    const issues = issuesOf(db);
    await issues.insert(first);
    await issues.get(first);
    cluster.pause('s1');
    const stop = new AbortController();
    const codes: string[] = [];
    const insert = (number: number, options: object) =>
      issues.insert({ tenant: 'new', number }, options).catch(({ code }) => codes.push(code));
    const calls = [
      insert(1, { timeout: 30_000 }),
      insert(2, { timeout: 100 }),
      insert(3, { signal: stop.signal }),
    ];
    await cluster.advance(200);
    stop.abort();
    await cluster.advance(10);
    expect(codes).toEqual(['FLOTILLA_DEADLINE', 'FLOTILLA_ABORTED']);
    cluster.resume('s1');
    await Promise.all(calls);
    expect(numbersOf(await issues.list('primary', { tenant: 'new' }))).toEqual([1]);
  }));
