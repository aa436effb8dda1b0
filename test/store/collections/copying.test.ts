import { type Db, IndexNotReadyError } from '@flotilla/client';
import { afterEach, expect, test, vi } from 'vitest';
import { PartitionCopy } from '../../../packages/client/src/collections/operator/partition-copy.ts';
import { contentsOf, type Run, withCommands } from './command.ts';
import { bareIssuesOf, issuesOf, numbersOf } from './fixture.ts';

afterEach(() => vi.restoreAllMocks());

const tenant = 'acme';
const ACME = 'collection/{acme}/';
const REPLACE = '--overwrite --delete-extra';

async function dumped(db: Db, run: Run): Promise<string[]> {
  for (const number of [1, 2]) await issuesOf(db).insert({ tenant, number, slug: `s${number}` });
  const { out } = await run('dump collection/');
  const records = out
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  return records.map(({ key, value }) => JSON.stringify({ key, value }));
}

async function change(db: Db): Promise<void> {
  await issuesOf(db).delete({ tenant, number: 1 });
  await issuesOf(db).insert({ tenant, number: 3, slug: 's1' });
}

async function expectRefused(db: Db): Promise<void> {
  await expect(issuesOf(db).insert({ tenant, number: 9 })).rejects.toThrow(IndexNotReadyError);
  await expect(issuesOf(db).list('bySlug', { tenant })).rejects.toThrow('no definition');
}

test('a load adds nothing to a partition that has another state', () =>
  withCommands(async (db, run) => {
    const lines = await dumped(db, run);
    expect((await run('load FILE', ...lines)).code).toBe(0);
    await change(db);
    await issuesOf(db).dropIndex('byStatus');
    const changed = await contentsOf(db);
    for (const input of ['FILE', '-'])
      expect((await run(`load ${input}`, ...lines)).err).toContain('has another state');
    expect((await run('load FILE --if-absent', ...lines)).code).toBe(0);
    expect(await contentsOf(db)).toEqual(changed);
    await db.delete(`${ACME}issues/definition`);
    expect((await run('load FILE', ...lines)).err).toContain('flotilla collection repair issues');
  }));

test('a load writes the definition last, and only if the keys agree', () =>
  withCommands(async (db, run) => {
    const lines = await dumped(db, run);
    const good = await contentsOf(db);
    const without = (text: string): string[] => lines.filter((line) => !line.includes(text));
    const load = 'load - --prefix app/';
    expect((await run('load FILE --prefix app/', ...without('definition'))).err).toContain(
      'lacks the definition',
    );
    expect(await contentsOf(db, 'app/')).toEqual({});
    const other = JSON.stringify({ key: `${ACME}issues/record/a7#`, value: '{"tenant":"acme","number":7}' });
    expect((await run(load, ...lines, other, 'broken')).code).toBe(1);
    await expectRefused(db.namespace('app/'));
    expect((await run(load, ...without('index/bySlug/~s1'))).err).toContain('no entry in the index "bySlug"');
    await expectRefused(db.namespace('app/'));
    expect(await run(load, ...lines)).toMatchObject({ code: 0, err: '' });
    expect(await contentsOf(db.namespace('app/'))).toEqual(good);
  }));

test('a restore keeps or replaces a partition as a whole, and can be repeated after an interruption', () =>
  withCommands(async (db, run) => {
    await dumped(db, run);
    const saved = await contentsOf(db);
    expect((await run('backup create DIR')).code).toBe(0);
    await change(db);
    await issuesOf(db).insert({ tenant: 'new', number: 1 });
    const changed = await contentsOf(db);
    for (const [options, message] of [
      [ACME, 'to which nothing is added'],
      [`${ACME} --delete-extra`, 'to which nothing is added'],
      [`${ACME} --overwrite`, 'would merge two states'],
      [`${ACME}issues/record/ ${REPLACE}`, 'only a part of'],
      [`${ACME} --to-prefix collection/{copy}/`, 'would name another partition'],
      [`collection/ ${REPLACE} --plan`, ''],
    ])
      expect((await run(`restore DIR --prefix ${options}`)).err).toContain(message);
    expect(await contentsOf(db)).toEqual(changed);
    const restore = `restore DIR --prefix collection/ ${REPLACE}`;
    vi.spyOn(PartitionCopy.prototype, 'release').mockRejectedValue(new Error('interrupted'));
    expect((await run(restore)).err).toContain('the restore is unfinished');
    await expectRefused(db);
    vi.mocked(PartitionCopy.prototype.release).mockRestore();
    expect((await run(restore)).code).toBe(0);
    expect(await contentsOf(db)).toEqual(saved);
  }));

test('a tenant that is restored under writes gets the indexes that the cluster has now', () =>
  withCommands(async (db, run) => {
    await bareIssuesOf(db).insert({ tenant, number: 1, slug: 'a' });
    expect((await run('backup create DIR')).code).toBe(0);
    const issues = issuesOf(db);
    await issues.buildIndexes();
    await issues.migrate('same', (issue) => issue);
    await issues.update({ tenant, number: 1 }, { slug: 'b' });
    let isDone = false;
    const writer = (async () => {
      for (let number = 2; !isDone; number++)
        await issues
          .insert({ tenant, number })
          .catch((error) => expect(error).toBeInstanceOf(IndexNotReadyError));
    })();
    const { code, err } = await run(`restore DIR --prefix ${ACME} ${REPLACE}`);
    isDone = true;
    await writer;
    expect([code, err]).toEqual([0, expect.stringContaining('older than the migration "same"')]);
    expect(numbersOf(await issues.list('bySlug', { tenant, slug: 'a' }))).toEqual([1]);
    expect((await run('collection verify')).code).toBe(0);
  }));
