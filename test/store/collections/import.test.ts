import { expect, test } from 'vitest';
import { z } from 'zod';
import { contentsOf, withCommands } from './command.ts';
import { issuesOf, numbersOf } from './fixture.ts';

const CREATE =
  'collection import issues FILE --partition tenant --key number --index byStatus=status,updatedAt --unique bySlug=slug';
const row = (number: number, more = {}): string => JSON.stringify({ tenant: 'acme', number, ...more });

test('the exports of PostgreSQL give the same records, which the application finds by its indexes', () =>
  withCommands(async (db, run) => {
    const types = '--camel-case --types number=number,updated_at=ms';
    const csv = [
      'tenant,number,slug,status,updated_at',
      'acme,1,,open,1970-01-01 02:00:00.25+02',
      'acme,2,"",open,1970-01-01 00:00:00.1+00',
      'b,1,"x\\y",closed,1970-01-01 00:00:00+00',
    ];
    expect(await run(`${CREATE} --format postgres-csv ${types}`, ...csv)).toMatchObject({ code: 0, err: '' });
    const issues = issuesOf(db);
    await expect(issues.count('byStatus', { tenant: 'acme' })).rejects.toThrow('call buildIndexes()');
    await issues.buildIndexes();
    expect((await issues.list('byStatus', { tenant: 'acme', status: 'open' })).items).toEqual([
      { tenant: 'acme', number: 2, slug: '', status: 'open', updatedAt: 100 },
      { tenant: 'acme', number: 1, slug: null, status: 'open', updatedAt: 250 },
    ]);
    const json = String.raw`{"number":1,"tenant":"b","slug":"x\\\\y","status":"closed","updated_at":"1970-01-01T00:00:00+00:00"}`;
    const again = await run(`collection import issues - --format postgres-json ${types} --json`, json);
    expect(JSON.parse(again.out)).toMatchObject({ added: 0, equal: 1, complete: true });
    expect(await run('collection verify')).toMatchObject({
      code: 0,
      out: 'issues: 3 records in 2 partitions, no faults\n',
    });
  }));

test('no row replaces or joins another, and an import that has stopped can be repeated', () =>
  withCommands(async (db, run) => {
    expect((await run(CREATE)).err).toContain('the input is empty');
    const twice = await run(CREATE, row(1), row(1));
    expect(twice.err).toMatch(/:2: .* is repeated.*Nothing was stored/s);
    const misnamed = await run(CREATE, row(1, { status: 'open', slug: 'a' }));
    expect(misnamed.err).toContain('no row has the column "updatedAt"');
    expect(await contentsOf(db)).toEqual({});
    const rows = Array.from({ length: 300 }, (_, at) =>
      row(at, { status: 'open', updatedAt: at, slug: `s${at}` }),
    );
    const duplicate = await run(CREATE, ...rows.slice(0, 5), row(900, { slug: 's1' }));
    expect(duplicate).toMatchObject({ code: 1, err: expect.stringMatching(/:6: .*"bySlug" forbids/) });
    const issues = issuesOf(db);
    await issues.update({ tenant: 'acme', number: 3 }, { status: 'closed' });
    expect((await run(CREATE, ...rows.slice(0, 5))).err).toMatch(/:4: .* exists with other values/);
    const { out } = await run(`${CREATE} --if-absent --json`, ...rows);
    expect(JSON.parse(out)).toMatchObject({ added: 295, equal: 4, existing: 1, failed: 0 });
    await issues.buildIndexes();
    expect(numbersOf(await issues.list('byStatus', { tenant: 'acme', status: 'closed' }))).toEqual([3]);
    expect((await run('collection verify issues')).code).toBe(0);
  }));

test('the options must agree with an existing collection', () =>
  withCommands(async (db, run) => {
    await issuesOf(db).insert({ tenant: 'acme', number: 1 });
    const shape = 'issues FILE --partition tenant --key number';
    for (const [options, message] of [
      ['issues FILE --key number', 'exists with --key number and --partition tenant'],
      [`${shape} --index other=slug`, 'exists without the index "other"'],
      [`${shape} --index bySlug=slug`, 'give the new index another name'],
      ['issues FILE', 'add --rename updated_at=updatedAt'],
      ['issues FILE --camel-case --types udpated_at=ms', 'no row has the column "udpated_at"'],
      ['isues FILE', 'add --key to create it'],
    ])
      expect((await run(`collection import ${options}`, row(2, { updated_at: 1 }))).err).toContain(message);
    expect(await issuesOf(db).count('primary', { tenant: 'acme' })).toBe(1);
  }));

test('imported values that the schema changes are never missing from a query', () =>
  withCommands(async (db, run) => {
    const issues = issuesOf(db);
    await issues.buildIndexes();
    const fields = { slug: 'Crash', status: 'open', updatedAt: 1 };
    expect((await run('collection import issues FILE', row(1, fields))).out).toContain('call buildIndexes()');
    await expect(issues.buildIndexes()).rejects.toThrow('is stored as another value');
    await issues.insert({ tenant: 'acme', number: 8, slug: 'a' });
    await expect(issues.insert({ tenant: 'acme', number: 9, slug: 'a' })).rejects.toThrow('forbids');
    await issues.delete({ tenant: 'acme', number: 8 });
    await issues.migrate('imported', (issue) => issue);
    await issues.buildIndexes();
    expect(numbersOf(await issues.list('bySlug', { tenant: 'acme', slug: 'crash' }))).toEqual([1]);
    const later = await run('collection import issues FILE', row(2, { ...fields, slug: 'Typo' }));
    expect([later.code, later.err]).toEqual([1, expect.stringContaining('is in use')]);
    expect(await issues.count('bySlug', { tenant: 'acme' })).toBe(1);
  }));

test('an imported key that the schema changes fails the build', () =>
  withCommands(async (db, run) => {
    await run('collection import users FILE --key email', '{"email":"Ann@example.com"}');
    const users = db.collection('users', {
      schema: z.object({ email: z.string().toLowerCase() }),
      key: 'email',
    });
    await expect(users.buildIndexes()).rejects.toThrow('other key fields');
  }));

test('an import adds nothing to a partition in use, and earlier migrations skip a new one', () =>
  withCommands(async (db, run) => {
    const schema = z.object({ tenant: z.string(), number: z.int(), cents: z.int() });
    const prices = db.collection('prices', { schema, partition: 'tenant', key: 'number' });
    const raise = () =>
      prices.migrate<{ cents: number }>('raise', (price) => ({ ...price, cents: price.cents + 10 }));
    await prices.insert({ tenant: 'acme', number: 1, cents: 100 });
    await raise();
    expect((await run('collection import prices FILE', row(2, { cents: 100 }))).err).toContain('is in use');
    await run('collection import prices FILE', row(1, { tenant: 'new', cents: 100 }));
    await raise();
    expect((await prices.scan().toArray()).map(({ cents }) => cents)).toEqual([110, 100]);
  }));
