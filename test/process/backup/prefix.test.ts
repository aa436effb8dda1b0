import { appendFileSync, cpSync, globSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, Db, UnavailableError } from '@flotilla/client';
import { KeyvFlotilla } from '@flotilla/client/keyv';
import { FlotillaLevel } from '@flotilla/client/level';
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { S3Mock } from '../../../packages/cli/src/testing/s3-mock.ts';
import { Cluster, withEndpoints } from '../../support/process/cluster.ts';
import { call } from '../../support/process/in-process.ts';
import { removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { settled } from '../../support/process/shards.ts';
import { until } from '../../support/process/waits.ts';

// Brings keys back into a live cluster. The commands run in this process.

const HOUR_MS = 3_600_000;
let address: string;
let db: Db;

beforeAll(async () => {
  address = (await Cluster.bootstrap({ stores: 1, shards: 4 })).store('s1').address;
  db = await connect(address);
  await db.admin.join({ 1: ['s1'] });
  await settled(db);
});
afterEach(async () => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
  await db.deleteRange({ prefix: '' });
});
afterAll(async () => {
  await db.close();
  await endAll();
  removeDirectories();
});

/** Words are separated by spaces, and `""` is an empty one. */
function run(line: string, input = ''): ReturnType<typeof call> {
  return call(
    withEndpoints(
      line.split(' ').map((word) => word.replace('""', '')),
      address,
    ),
    { input },
  );
}

async function events(line: string, input = ''): Promise<Record<string, unknown>[]> {
  const result = await run(`${line} --json`, input);
  expect([result.code, result.err]).toEqual([0, '']);
  return result.out.split('\n').map((text) => JSON.parse(text));
}

async function backUp(
  records: Record<string, string>,
  flags = '',
  dest = temporaryDirectory(),
): Promise<string> {
  await db.putMany(Object.entries(records));
  await events(`backup create ${dest} ${flags}`.trim());
  return dest;
}

async function contents(prefix = ''): Promise<Record<string, string>> {
  return Object.fromEntries(await Array.fromAsync(db.scan({ prefix }), (each) => [each.key, each.text()]));
}

function refusal(text: string): object {
  return { code: 1, out: '', err: expect.stringContaining(text) };
}

describe('restore --prefix', () => {
  test.each([
    ['', { 'p/changed': 'new', 'p/0': 'new', 'p/z': 'new' }, { existing: 2, extra: 2 }],
    [' --overwrite', { 'p/0': 'new', 'p/z': 'new' }, { overwritten: 1, unchanged: 1, extra: 2 }],
    [' --delete-extra', { 'p/changed': 'new' }, { existing: 2, deleted: 2 }],
    [' --overwrite --delete-extra', {}, { overwritten: 1, unchanged: 1, deleted: 2 }],
  ])('with "%s" does what its plan says, once', async (flags, kept, counts) => {
    const saved = { 'p/': '', 'p/changed': 'old', 'p/lost': 'old', 'p/same': 'old' };
    const line = `restore ${await backUp({ ...saved, p: 'old', p0: 'old' })} --prefix p/${flags}`;
    await db.deleteMany(['p', 'p/', 'p/lost']);
    await db.putMany(['p/0', 'p/changed', 'p/z', 'p0', 'q'].map((key) => [key, 'new'] as const));
    const before = await Array.fromAsync(db.scan());
    const plan = await events(`${line} --plan`);
    expect(plan).toContainEqual({ event: 'planned', action: 'create', key: 'p/lost' });
    expect(plan.at(-1)).toMatchObject({ plan: true, created: 2, ...counts });
    expect(await Array.fromAsync(db.scan())).toEqual(before);

    expect(await events(line)).toMatchObject([{ complete: true, created: 2, ...counts }]);
    expect(await contents()).toEqual({ ...saved, ...kept, p0: 'new', q: 'new' });
    expect(await events(line)).toMatchObject([{ created: 0, overwritten: 0, deleted: 0 }]);
  });

  test('restores expiry times, and leaves locks and renewed keys alone', async () => {
    const timed = ['p/lost', 'p/persisted', 'p/same', 'p/shortened'];
    for (const key of timed) await db.put(key, 'v', { ttl: HOUR_MS });
    const times = () => Promise.all([...timed, 'p/lasting'].map(async (key) => (await db.expiry(key))?.at));
    const expected = await times();
    const old = await db.namespace('p/').lock('old', { ttl: HOUR_MS });
    for (const key of ['p/renewed', 'p/short']) await db.put(key, 'v', { ttl: 3_000 });
    const dest = await backUp({ 'p/lasting': 'v' });
    await old.release();
    await using held = await db.namespace('p/').lock('new', { ttl: HOUR_MS });
    await db.delete('p/lost');
    await db.persist('p/persisted');
    for (const key of ['p/shortened', 'p/lasting']) await db.expire(key, HOUR_MS / 2);
    await db.put('p/renewed', 'new');
    await until('the expiry', async () => !(await db.exists('p/short')) || undefined);

    const { code, out, err } = await run(`restore ${dest} --prefix p/ --overwrite --delete-extra --json`);
    expect([code, JSON.parse(out)]).toMatchObject([
      0,
      { created: 1, overwritten: 3, unchanged: 1, deleted: 0, expired: 2, locks: 2 },
    ]);
    expect(
      err
        .split('\n')
        .sort()
        .map((line) => JSON.parse(line)),
    ).toEqual([
      { event: 'skipped', reason: 'expired', key: 'p/renewed' },
      { event: 'skipped', reason: 'expired', key: 'p/short' },
      { event: 'skipped', reason: 'lock', key: 'p/flotilla/lock/new' },
      { event: 'skipped', reason: 'lock', key: 'p/flotilla/lock/old' },
    ]);
    expect(await times()).toEqual(expected);
    expect(await contents('p/re')).toEqual({ 'p/renewed': 'new' });
    expect(await Array.fromAsync(db.keys({ prefix: 'p/flotilla/' }))).toMatchObject([
      { createVersion: held.token },
    ]);
  });

  test('treats keys that only resemble locks and receipts as data', async () => {
    await db.put('p/flotilla/request/1', 'timed', { ttl: HOUR_MS });
    const dest = await backUp({ 'p/flotilla/lock/2': 'old', 'p/flotilla/election/3': 'old' });
    const saved = await contents();
    await db.deleteRange({ prefix: 'p/' });
    await db.putMany({ 'p/flotilla/lock/2': 'new', 'p/flotilla/lock/4': 'new' });
    expect(await events(`restore ${dest} --prefix p/ --overwrite --delete-extra`)).toMatchObject([
      { created: 2, overwritten: 1, deleted: 1, locks: 0 },
    ]);
    expect(await contents()).toEqual(saved);
  });

  test('lists and keeps the keys that change after the scan has read them', async () => {
    await db.put('p/timed', 'old', { ttl: HOUR_MS });
    const dest = await backUp({ 'p/changed': 'old', 'p/lost': 'old', 'p/quiet': 'old' });
    await db.deleteRange({ prefix: 'p/' });
    await db.putMany(['p/changed', 'p/extra', 'p/gone'].map((key) => [key, 'new'] as const));
    const seen = await Array.fromAsync(db.scan({ withTtl: true }));
    const raced = ['p/changed', 'p/extra', 'p/lost', 'p/timed'].map((key) => [key, 'raced'] as const);
    const { scan } = Db.prototype;
    // The first three scans check and restore the receipts.
    vi.spyOn(Db.prototype, 'scan')
      .mockImplementationOnce(scan)
      .mockImplementationOnce(scan)
      .mockImplementationOnce(scan)
      .mockImplementationOnce(async function* () {
        await Promise.all([db.putMany(raced), db.delete('p/gone')]);
        yield* seen;
      } as Db['scan']);
    const { code, out, err } = await run(`restore ${dest} --prefix p/ --overwrite --delete-extra`);
    expect([code, err]).toEqual([1, expect.stringContaining('skipped 4 keys that other clients changed')]);
    expect(out.match(/(?<=^conflict: ).*/gm)?.sort()).toEqual(raced.map(([key]) => key));
    expect(await contents()).toEqual({ ...Object.fromEntries(raced), 'p/quiet': 'old' });
  });

  test('stops at an outage, and continues when it is run again', async () => {
    const saved = Object.fromEntries(Array.from({ length: 2_500 }, (_, at) => [`p/${at}`, `${at}`]));
    const line = `restore ${await backUp(saved)} --prefix p/`;
    await db.deleteRange({ prefix: 'p/' });
    vi.spyOn(Db.prototype, 'put').mockRejectedValueOnce(new UnavailableError('no leader'));
    const { code, out, err } = await run(`${line} --json`);
    vi.restoreAllMocks();
    const created = await db.count();
    expect([code, err]).toEqual([3, expect.stringContaining('the restore is unfinished: no leader')]);
    expect(JSON.parse(out)).toMatchObject({ complete: false, created });
    expect(await events(line)).toMatchObject([{ created: 2_500 - created, existing: created }]);
    expect(await contents()).toEqual(saved);
  });

  test('copies to another prefix, which may be binary or lie within the first', async () => {
    const dest = await backUp({ 'p/a': '1' });
    await events(`restore ${dest} --prefix p/ --to-prefix p/old/ --delete-extra`);
    expect(await contents()).toEqual({ 'p/a': '1', 'p/old/a': '1' });
    await events(`restore ${dest} --hex --prefix 702f --to-prefix ${'ff'.repeat(1_023)}`);
    expect(await db.exists(Buffer.from(`${'ff'.repeat(1_023)}61`, 'hex'))).toBe(true);
  });

  test('writes nothing after a mistake in its flags, or from a corrupt backup', async () => {
    const dest = await backUp({ 'p/': '0', 'p/a': '1', 'p/b': '2' });
    await db.deleteRange({ prefix: 'p/' });
    await db.put('q/new', '1');
    for (const [flags, text] of Object.entries({
      '--plan': '--plan needs --prefix',
      '--prefix p/ --skip-auth': 'omit it with --prefix',
      '--prefix "" --delete-extra': 'add --all',
      '--prefix p/ --to-prefix ""': 'add --all',
      '--prefix p/ --to-prefix "" --all': 'would have 0 bytes',
      [`--prefix p/ --to-prefix ${'x'.repeat(1_024)}`]: 'would have 1025 bytes',
      '--prefix p/ --to-prefix p --delete-extra': 'would delete the keys of --prefix',
      '--prefix q/ --delete-extra': 'has no key with the prefix "q/"',
    }))
      expect(await run(`restore ${dest} ${flags}`)).toMatchObject(refusal(text));
    appendFileSync(join(dest, ...globSync('*', { cwd: dest }), 'shard-0003.records'), 'x');
    expect(await run(`restore ${dest} --prefix p/`)).toMatchObject(refusal('is corrupt'));
    expect(await run(`dump --from-backup ${dest}`)).toMatchObject(refusal('is corrupt'));
    expect(await contents()).toEqual({ 'q/new': '1' });
  });
});

test('dump --from-backup is sorted, and load plans it and adds its absent keys', async () => {
  await db.put('p/d', '4', { ttl: HOUR_MS });
  const expiresAt = new Date((await db.expiry('p/d'))?.at ?? 0).toISOString();
  const dest = await backUp({ 'p/c': '3', 'p/a': '1', 'p/b': '2', q: '5' });
  const { out } = await call(['dump', 'p/', '--from-backup', dest]);
  expect(out.split('\n').map((line) => JSON.parse(line))).toEqual([
    {
      key: 'p/a',
      value: '1',
      dump: 'first',
      dumpOf: { prefixHex: '702f', cluster: db.clusterId, requests: { own: '0', all: '0' } },
    },
    { key: 'p/b', value: '2' },
    { key: 'p/c', value: '3' },
    { key: 'p/d', value: '4', expiresAt, dump: 'last of 4' },
  ]);
  expect((await run('dump p/')).out).toBe(out);
  expect(await run('dump p/ --id x')).toMatchObject(refusal('--id needs --from-backup'));
  await db.deleteRange({ prefix: '' });
  await db.put('p/a', 'newer');
  expect((await run('load - --plan', out)).out).toMatch(/^would store 4 records .*, overwriting 1 key$/);
  expect(await events('load - --plan --if-absent', out)).toMatchObject([
    { plan: true, stored: 3, existing: 1, overwritten: 0 },
  ]);
  expect(await run('load - --plan', `${out}\nbad`)).toMatchObject({
    code: 1,
    err: expect.stringContaining('would fail'),
  });
  expect(await contents()).toEqual({ 'p/a': 'newer' });
  expect(await events('load - --if-absent', out)).toMatchObject([{ stored: 3, existing: 1 }]);
  expect(await contents()).toEqual({ 'p/a': 'newer', 'p/b': '2', 'p/c': '3', 'p/d': '4' });
});

describe('--encryption-key', () => {
  const [first, second] = ['1a'.repeat(32), '2b'.repeat(32)];

  function keyFlag(text: string | Buffer): string {
    const path = join(temporaryDirectory(), 'backup.key');
    writeFileSync(path, text);
    return `--encryption-key ${path}`;
  }

  test.each(['a directory', 'S3'])(
    'works for every command in %s, and the key can be rotated',
    async (kind) => {
      const mock = new S3Mock();
      using _ = { [Symbol.dispose]: () => mock.close() };
      for (const [name, value] of Object.entries(await mock.start())) vi.stubEnv(name, value);
      const dest = await backUp(
        { a: '1' },
        keyFlag(first),
        kind === 'S3' ? 's3://bucket/backups' : undefined,
      );
      const both = keyFlag(
        Buffer.from(`\ufeff# New\r\n ${second.toUpperCase()}\r\n\r\n${first} # old\r\n`, 'utf16le'),
      );
      expect((await run(`backup create ${dest} ${both} --incremental`)).err).toContain('key has changed');
      await backUp({ b: '2' }, `${both} --incremental`, dest);
      // The first backup with the new key is a full one.
      expect((await events(`backup list ${dest} ${both}`)).map((each) => 'base' in each)).toEqual([
        false,
        false,
        true,
      ]);
      await db.deleteRange({ prefix: '' });
      await events(`restore ${dest} --prefix "" --all ${both}`);
      expect(await contents()).toEqual({ a: '1', b: '2' });
      await backUp({}, both, dest);
      await events(`backup prune ${dest} --keep 1 ${both}`);
      expect(await events(`backup list ${dest} ${keyFlag(second)}`)).toMatchObject([{ state: 'complete' }]);
      expect(await events(`backup verify ${dest} ${keyFlag(second)}`)).toMatchObject([{ records: 2 }]);
    },
  );

  test('that is wrong, missing or unexpected fails before anything is written', async () => {
    const [plain, dest] = [await backUp({ a: '1' }), await backUp({}, keyFlag(first))];
    await db.delete('a');
    const files = () => [plain, dest].map((path) => readdirSync(path, { recursive: true }));
    const before = files();
    const commands = [
      'backup create',
      'backup list',
      'backup history --prefix a',
      'backup verify',
      'backup prune --keep 1',
      'restore',
      'restore --prefix a',
      'dump --from-backup',
    ];
    for (const command of commands) {
      expect(await run(`${command} ${dest}`)).toMatchObject(refusal('pass its key with --encryption-key'));
      expect(await run(`${command} ${dest} ${keyFlag(second)}`)).toMatchObject(refusal('with another key'));
      expect(await run(`${command} ${plain} ${keyFlag(first)}`)).toMatchObject(refusal('is not encrypted'));
    }
    expect([files(), await contents()]).toEqual([before, {}]);
  });

  test('covers every file, so that none can be replaced by its plain form', async () => {
    const [plain, dest] = [await backUp({ a: '1' }), await backUp({}, keyFlag(first))];
    const directory = join(dest, ...globSync('*', { cwd: dest }));
    const starts = readdirSync(directory).map((name) =>
      readFileSync(join(directory, name), 'latin1').slice(0, 7),
    );
    expect(starts).toEqual(Array(7).fill('FLOTENC'));
    cpSync(
      join(plain, ...globSync('*', { cwd: plain }), 'shard-0000.records'),
      join(directory, 'shard-0000.records'),
    );
    expect(await run(`backup verify ${dest} ${keyFlag(first)}`)).toMatchObject(refusal('is corrupt'));
  });

  test('refuses a malformed file, and prints no key', async () => {
    for (const [flag, text] of [
      [keyFlag(''), 'has no key'],
      [keyFlag(`${second}\n${first}0`), 'line 2 of'],
      [keyFlag(first.padEnd(65_537)), 'larger than'],
      [`--encryption-key ${first}`, 'write it to a file'],
      [`--encryption-key ${temporaryDirectory()}`, 'it is a directory'],
    ] as const) {
      const result = await run(`backup create ${temporaryDirectory()} ${flag}`);
      expect(result).toMatchObject(refusal(text));
      expect(result.err).not.toContain(first);
    }
  });
});

test("an adapter's large value is copied whole, or the command says that it is not", async () => {
  const value = 'x'.repeat(1_100_000);
  const read = async (name: string): Promise<boolean> =>
    (await new FlotillaLevel(db, name).get('docs/a')) === value;
  await new FlotillaLevel(db, 'books').put('docs/a', value);
  const dest = await backUp({ other: '' });
  const whole = await run('dump level/books/');
  const part = await run('dump level/books/docs/');
  for (const { code, err } of [part, await run(`dump level/books/docs/ --from-backup ${dest}`)])
    expect([code, err]).toEqual([1, expect.stringContaining('lacks parts of 1 large value')]);
  await db.deleteRange({ prefix: '' });

  expect(await run(`restore ${dest} --prefix level/books/docs/`)).toMatchObject(
    refusal('restore the whole prefix "level/books/"'),
  );
  expect(await db.count()).toBe(0);
  await events(`restore ${dest} --prefix level/books/ --to-prefix level/old/`);
  expect(await read('old')).toBe(true);

  expect((await run('load -', part.out)).err).toContain('such as "level/books/docs/a"');
  await events('load -', whole.out);
  expect(await read('books')).toBe(true);
  const leases = (await Array.fromAsync(db.scan({ withTtl: true }))).filter(
    (each) => each.text() === 'import',
  );
  expect(leases.map(({ ttl = 0 }) => Math.round(ttl / HOUR_MS))).toEqual([168, 168]);
});

test('a long Keyv key is restored only under a prefix that is not shorter', async () => {
  const key = 'k'.repeat(1_025 - 'live/keyv//'.length);
  await new KeyvFlotilla(db.namespace('live/')).set(key, 'value');
  const line = `restore ${await backUp({ other: '' })} --prefix live/ --to-prefix`;
  expect(await run(`${line} old/`)).toMatchObject(refusal('a --to-prefix of 5 bytes'));
  for (const prefix of ['copy/', 'longer/']) {
    await events(`${line} ${prefix}`);
    expect(await new KeyvFlotilla(db.namespace(prefix)).get(key)).toBe('value');
  }
});

describe('request IDs', () => {
  afterEach(() => db.deleteRange({ prefix: 'flotilla/request/' }));

  async function pay(name: string, requestId: string): Promise<boolean> {
    const writes = [{ type: 'increment', key: 'total' }] as const;
    return !(await db.namespace(name).atomic({ writes }, { applyOnce: true, requestId })).repeated;
  }

  test('are restored and exported with their prefix', async () => {
    for (const name of ['a/', 'other/']) await pay(name, '1');
    const dest = await backUp({});
    const dumped = await events(`dump a/ --from-backup ${dest}`);
    expect(dumped.map(({ key }) => key)).toEqual(['flotilla/request/a/1', 'a/total']);
    await events(`restore ${dest} --prefix a/ --to-prefix q/`);
    expect(await db.settle('q/1')).toBe('applied');
    for (const prefix of ['', 'flotilla/request/']) await db.deleteRange({ prefix });
    await events(`restore ${dest} --prefix "" --all`);
    expect([await pay('a/', '1'), await pay('other/', '1')]).toEqual([false, false]);
  });

  test('need a choice after a deletion, beside a kept key, and for a part of their prefix', async () => {
    await pay('p/', '1');
    const dest = await backUp({ 'q/total': '0' });
    const restore = `restore ${dest} --prefix`;
    const differ = (text: string) => ({ code: 1, err: expect.stringContaining(`request IDs of ${text}`) });
    expect(await run(`${restore} p/ --to-prefix q/`)).toMatchObject(differ('"q/"'));
    await events(`${restore} p/total --to-prefix r/total`);
    expect(await db.count({ prefix: 'flotilla/request/' })).toBe(1);
    await db.delete('p/total');
    await events(`${restore} p/total`);
    await pay('p/', '2');
    await db.deleteRange({ prefix: 'p/' });
    expect((await run(`${restore} p/`)).err).toMatch(/--keep-request-ids.*--reset-request-ids discards/);
    const reset = '--overwrite --delete-extra --reset-request-ids';
    const part = { code: 1, err: expect.stringMatching(/keys of "p\/total".*stay lost$/) };
    expect(await run(`${restore} p/total`)).toMatchObject(part);
    expect(await contents('p/')).toEqual({});
    await events(`${restore} p/ ${reset}`);
    expect([await pay('p/', '2'), await contents('p/')]).toEqual([true, { 'p/total': '2' }]);
    const { out } = await call(['dump', 'p/total', '--from-backup', dest]);
    expect((await run('load -', out)).err).toContain('keys of "p/total"');
  });

  test.each([
    ['--reset-request-ids', true, '2'],
    ['--keep-request-ids', false, '1'],
  ])('of later requests need a choice such as %s', async (flag, isApplied, total) => {
    await pay('p/', '1');
    const plain = `restore ${await backUp({})} --prefix p/`;
    const line = `${plain} --overwrite --delete-extra`;
    await db.settle('p/cancelled');
    await events(line);
    await pay('other/', '2');
    await pay('p/', '2');
    for (const refused of [plain, line, `${line} --plan`, `${plain} --overwrite`])
      expect(await run(refused)).toMatchObject({
        code: 1,
        err: expect.stringContaining('request IDs of "p/"'),
      });
    expect(await run(`${plain} --overwrite --reset-request-ids`)).toMatchObject({ code: 1 });
    expect(await contents('p/')).toEqual({ 'p/total': '2' });
    await events(`${line} ${flag}`);
    expect([await pay('p/', '1'), await pay('p/', '2'), await pay('other/', '2')]).toEqual([
      false,
      isApplied,
      false,
    ]);
    expect(await contents('p/')).toEqual({ 'p/total': total });
    await expect(pay('p/', 'cancelled')).rejects.toMatchObject({ code: 'FLOTILLA_REQUEST_CANCELLED' });
  });
});
