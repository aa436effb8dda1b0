import type { Db } from '@flotilla/client';
import { afterEach, expect, test, vi } from 'vitest';
import { z } from 'zod';
import { DeleteRange } from '../../../packages/client/src/core/index.ts';
import { contentsOf, type Run, withCommands } from './command.ts';
import { bareIssuesOf, issuesOf } from './fixture.ts';

afterEach(() => vi.restoreAllMocks());

const tenant = 'acme';
const ACME = 'collection/{acme}/issues/';

async function seed(db: Db, count = 3): Promise<void> {
  const issues = issuesOf(db);
  await db.transaction(async (tx) => {
    for (let number = 0; number < count; number++)
      await issues.in(tx).insert({ tenant, number, slug: `s${number}` });
  });
}

async function faultsOf(run: Run, action = 'verify'): Promise<string[]> {
  const { out, code } = await run(`collection ${action} issues --json`);
  const faults = out
    .trim()
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line));
  const left = faults.filter(({ repaired }) => !repaired);
  expect(code).toBe(left.length === 0 ? 0 : 1);
  return left.map(({ kind, key }) => `${kind} ${key.replace(ACME, '')}`).sort();
}

test('list, get and drop work in a namespace, without the code of the application', () =>
  withCommands(async (db, run) => {
    await seed(db.namespace('app/'));
    const inApp = (line: string) => run(`collection ${line} --namespace app/`);
    expect((await inApp('list')).out).toMatch(/issues +tenant +byStatus +status, updatedAt +no +ready/);
    for (const fields of ['number=2', 'slug=s2'])
      expect(JSON.parse((await inApp(`get issues tenant=acme ${fields}`)).out)).toMatchObject({ number: 2 });
    expect(await inApp('get issues tenant=acme number=7')).toMatchObject({ code: 1, out: '' });
    expect((await inApp('get issues number=2')).err).toContain('give "tenant=... number=..."');
    expect((await inApp('drop issues')).err).toContain('add --yes');
    expect((await inApp('drop-index issues bySlug --yes')).code).toBe(0);
    expect(JSON.stringify(await contentsOf(db))).not.toContain('bySlug');
    expect((await inApp('drop issues --yes')).code).toBe(0);
    expect(await contentsOf(db)).toEqual({});
  }));

test('verify finds each kind of fault, and repair corrects the entries without changing a record', () =>
  withCommands(async (db, run) => {
    await seed(db);
    const good = await contentsOf(db);
    await db.delete(`${ACME}index/byStatus/~open#a0#a0#`);
    await db.putMany([
      [`${ACME}index/bySlug/~s1#`, 'a2#'],
      [`${ACME}index/bySlug/~s9#`, 'x'.repeat(2_000)],
      [`${ACME}index/gone/a#`, 'a1#'],
    ]);
    expect(await faultsOf(run)).toEqual([
      'missing-entry record/a0#',
      'missing-entry record/a1#',
      'orphaned-entry index/bySlug/~s9#',
      'orphaned-entry index/gone/a#',
      'wrong-entry index/bySlug/~s1#',
    ]);
    expect(await faultsOf(run, 'repair')).toEqual([]);
    expect(await contentsOf(db)).toEqual(good);
    const raw = [
      ['record/a4#', '{"tenant":"acme","number":4,"slug":"new"}'],
      ['record/a5#', '{"tenant":"acme","number":5,"slug":"new"}'],
      ['record/a6#', '{"tenant":"other","number":6}'],
      ['record/a7#', 'text'],
    ] as const;
    await db.namespace(ACME).putMany(raw);
    const left = ['duplicate record/a5#', 'invalid-record record/a7#', 'wrong-key record/a6#'];
    expect([await faultsOf(run, 'repair'), await faultsOf(run)]).toEqual([left, left]);
    expect(await contentsOf(db.namespace(ACME))).toMatchObject(Object.fromEntries(raw));
  }));

test('repair completes a partition without a definition, and one that lacks an index', () =>
  withCommands(async (db, run) => {
    await bareIssuesOf(db).insert({ tenant, number: 1, slug: 'a' });
    const former = (await contentsOf(db))[`${ACME}definition`] as string;
    await issuesOf(db).buildIndexes();
    const good = await contentsOf(db);
    await db.delete(`${ACME}definition`);
    await db.put(`${ACME}index/bySlug/~a#`, 'a9#');
    expect(await faultsOf(run)).toEqual(['no-definition definition']);
    expect(await faultsOf(run, 'repair')).toEqual([]);
    expect(await contentsOf(db)).toEqual(good);
    await db.put(`${ACME}definition`, former);
    expect(await faultsOf(run)).toContain('other-indexes definition');
    await db.delete('collection/catalog/issues');
    expect(await faultsOf(run)).not.toContain('other-indexes definition');
    await db.put('collection/catalog/issues', good['collection/catalog/issues'] as string);
    expect(await faultsOf(run, 'repair')).toEqual([]);
    expect(await contentsOf(db)).toEqual(good);
  }));

test('a concurrent write is no fault', () =>
  withCommands(async (db, run) => {
    await seed(db, 8);
    let isDone = false;
    const writers = Array.from({ length: 8 }, async (_, number) => {
      for (let at = 1; !isDone; at++) await issuesOf(db).update({ tenant, number }, { updatedAt: at });
    });
    const { out } = await run('collection verify issues');
    isDone = true;
    await Promise.all(writers);
    expect(out).toBe('issues: 8 records in 1 partition, no faults\n');
  }));

test('a range delete takes whole partitions or nothing', () =>
  withCommands(async (root) => {
    const db = root.namespace('app/');
    await seed(db);
    for (const range of [
      { prefix: `${ACME}record/` },
      { prefix: `${ACME}definition` },
      { prefix: `${ACME}i` },
      { from: `${ACME}e` },
      { to: `${ACME}record/a2` },
    ])
      await expect(db.deleteRange(range)).rejects.toThrow(`only a part of "app/${ACME}"`);
    for (const prefix of ['collection/catalog/', 'collection/catalog'])
      await expect(db.deleteRange({ prefix })).rejects.toThrow('collection drop');
    expect(await db.deleteRange({ prefix: `${ACME}notes/` })).toEqual({ deleted: 0 });
    expect(await db.namespace(ACME).deleteRange({ prefix: '' })).toEqual({ deleted: 10 });
  }));

test('a range delete first removes the definition of a collection that is in all shards', () =>
  withCommands(async (db) => {
    const schema = z.object({ id: z.int() });
    for (const name of ['a', 'b'])
      for (let id = 0; id < 8; id++) await db.collection(name, { schema, key: 'id' }).insert({ id });
    vi.spyOn(DeleteRange.prototype, 'start').mockImplementationOnce(function (this: DeleteRange) {
      this.giveUp('aborted', 'interrupted');
    });
    await expect(db.deleteRange({ prefix: 'collection/all/' })).rejects.toMatchObject({
      message: expect.stringContaining('interrupted (at least 2 records were deleted'),
      outcome: 'unknown',
    });
    for (const name of ['a', 'b'])
      await expect(db.collection(name, { schema, key: 'id' }).insert({ id: 9 })).rejects.toThrow(
        'no definition',
      );
    await db.collection('c', { schema, key: 'id' }).insert({ id: 1 });
    expect(await db.deleteRange({ prefix: 'collection/' })).toEqual({ deleted: 21 });
  }));

test('the commands for single keys refuse those of a collection', () =>
  withCommands(async (db, run) => {
    await seed(db, 1);
    const good = await contentsOf(db);
    const key = `${ACME}record/a0#`;
    const txn = JSON.stringify({ writes: [{ type: 'delete', key }] });
    for (const line of ['put K 1', 'del K', 'append K 1', 'incr K', 'cas K 1 2', 'expire K 1s', 'txn'])
      expect((await run(line.replace('K', key), txn)).err).toContain('belongs to a collection');
    expect((await run('del collection/catalog/issues')).err).toContain('belongs to a collection');
    expect((await run(`del --prefix ${ACME}index/ --plan`)).err).toContain('only a part');
    expect(await contentsOf(db)).toEqual(good);
    expect((await run('put collection/{acme}/issues/notes 1')).code).toBe(0);
  }));
