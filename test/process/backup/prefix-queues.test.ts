// @module-tag release
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, Db, UnavailableError } from '@flotilla/client';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import { Cluster } from '../../support/process/cluster.ts';
import { call } from '../../support/process/in-process.ts';
import { removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { settled } from '../../support/process/shards.ts';
import { until } from '../../support/process/waits.ts';

// Restores prefixes that contain work queues. The commands run in this process.

const PAY = 'shop/queue/{pay}/';
const MARKER = 'flotilla-unfinished-restore';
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
  await db.deleteRange({ prefix: '' });
});
afterAll(async () => {
  await db.close();
  await endAll();
  removeDirectories();
});

function run(line: string, input = ''): ReturnType<typeof call> {
  return call([...line.split(' '), '--endpoints', address], { input });
}

function parsed(text: string): unknown[] {
  return text.split('\n').map((line) => JSON.parse(line));
}

function keysOf(prefix = ''): Promise<string[]> {
  return Array.fromAsync(db.keys({ prefix }), ({ key }) => key);
}

function payments(): ReturnType<Db['queue']> {
  return db.namespace('shop/').queue('pay');
}

/** Backs up the cluster with the jobs `a` and `b`, deletes everything, and returns the start of the command. */
async function lose(): Promise<string> {
  for (const id of ['a', 'b']) await payments().add(1, { id });
  await db.put('shop/orders/1', 'tea');
  const dest = temporaryDirectory();
  expect(await run(`backup create ${dest}`)).toMatchObject({ code: 0 });
  await db.deleteRange({ prefix: '' });
  return `restore ${dest} --prefix`;
}

/** Runs a worker until it has completed a job. */
async function workOnce(): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  await using _worker = payments().work(() => resolve(), { onError: () => {} });
  await promise;
}

/** Calls `before` ahead of each write of the restore to this key. */
function intercept(key: string, before: () => Promise<void>): void {
  const { atomic } = Db.prototype;
  vi.spyOn(Db.prototype, 'atomic').mockImplementation(async function (this: Db, request, options) {
    if (request.writes?.some((write) => Buffer.from(write.key as Uint8Array).toString() === key))
      await before();
    return atomic.call(this, request, options);
  });
}

async function interrupt(line: string): Promise<void> {
  intercept(`${PAY}w/b`, () => Promise.reject(new UnavailableError('no store')));
  expect((await run(line)).err).toContain('the restore is unfinished');
  vi.restoreAllMocks();
}

test('skips and names the queues of all namespaces, and restores keys that only resemble theirs', async () => {
  for (const namespace of ['shop/eu/', 'shop/{t}', 'shop/queue/{own}/'])
    await db.namespace(namespace).queue('mäil/1').add(1, { id: 'queue/{id}/j/1' });
  const own = ['shop/queue/1', 'shop/queue/{own}/settings', 'shop/queue/{own}/t/1', 'shop/queue/{}/j/1'];
  await db.putMany(own.map((key) => [key, 'v'] as const));
  const line = `${await lose()} shop/ --overwrite --delete-extra --skip-queues`;
  await payments().add(1, { id: 'newer' });
  await db.namespace('shop/').queue('new').add(1);
  const jobs = await keysOf();
  const queues = [
    'shop/eu/queue/{mäil/1}/',
    'shop/queue/{new}/',
    'shop/queue/{own}/queue/{mäil/1}/',
    PAY,
    'shop/{t}queue/{mäil/1}/',
  ];

  const plan = await run(`${line} --plan`);
  for (const queue of queues) expect(plan.err).toContain(`skipped queue: ${queue}\n`);
  expect(plan.out).toContain('would create 5 keys, overwrite 0, delete 0; skipped 5 queues with 21 keys');
  const { code, out, err } = await run(`${line} --json`);
  expect([code, JSON.parse(out)]).toMatchObject([0, { created: 5, queueRecords: 21, skippedQueues: 5 }]);
  expect(new Set(parsed(err))).toEqual(
    new Set(queues.map((key) => ({ event: 'skipped', reason: 'queue', key }))),
  );
  expect(await keysOf()).toEqual([...jobs, ...own, 'shop/orders/1'].sort());
});

test.each([
  ['shop/queue/{pa', '', 0],
  ['shop/queue/{pay', '', 0],
  ['shop/ --to-prefix old/', 'old/queue/', 0],
  ['shop/queue/{pay}', PAY, 6],
  [`${PAY}j/`, PAY, 2],
  [`${PAY} --overwrite --skip-queues`, PAY, 0],
  ['shop/ --queues', PAY, 6],
  [`${PAY} --to-prefix queue/{copy}/`, 'queue/{copy}/', 6],
  [`${PAY} --to-prefix saved/`, 'saved/', 6],
])('--prefix %s leaves under "%s" %i keys', async (flags, prefix, count) => {
  const { code, err } = await run(`${await lose()} ${flags}`);
  expect([code, (await keysOf(prefix)).length, err.includes('skipped queue')]).toEqual([
    0,
    count,
    count === 0,
  ]);
});

test.each(['--overwrite', '--delete-extra', '--overwrite --delete-extra --plan'])(
  '%s needs a choice for the queues of the backup and of the cluster, and writes nothing',
  async (flags) => {
    const line = `${await lose()} shop/ ${flags}`;
    await db.namespace('shop/').queue('new').add(1);
    const before = await keysOf();
    const { code, err } = await run(line);
    expect(code).not.toBe(0);
    expect(err).toContain(`2 work queues: "shop/queue/{new}/", "${PAY}". Add --queues or --skip-queues`);
    expect((await run(`${line} --queues --skip-queues`)).err).toContain('exclude each other');
    expect(await keysOf()).toEqual(before);
  },
);

test('a plan names the queue that it would restore, and writes no marker', async () => {
  const { out } = await run(`${await lose()} ${PAY} --plan --json`);
  expect([parsed(out)[0], await keysOf()]).toEqual([{ event: 'queue', key: PAY }, []]);
});

test.each(['idle', 'busy'])('refuses to restore anything beside a worker that is %s', async (state) => {
  const line = `${await lose()} shop/ --queues`;
  if (state === 'busy') await payments().add(1, { id: 'long' });
  const { promise, resolve } = Promise.withResolvers<void>();
  await using _worker = payments().work(() => promise);
  const sign = PAY + (state === 'busy' ? 'r/long' : 'flotilla/lock/idle');
  await until('the worker', async () => (await db.exists(sign)) || undefined);
  const result = await run(line);
  resolve();
  expect(result).toMatchObject({ code: 1, err: expect.stringContaining(`"${PAY}" has workers`) });
  expect((await keysOf()).filter((key) => /\/(a|b|1)$|restore/.test(key))).toEqual([]);
});

test.each(['shop/ --queues', PAY])(
  '--prefix %s names and guards a queue that was empty in the backup, before it deletes its jobs',
  async (flags) => {
    await db.put(`${PAY}settings`, 'v');
    const dest = temporaryDirectory();
    expect(await run(`backup create ${dest}`)).toMatchObject({ code: 0 });
    const line = `restore ${dest} --prefix ${flags} --delete-extra`;
    await payments().add(1, { id: 'newer', delay: 3_600_000 });
    const worker = payments().work(() => {});
    await until('the worker', async () => (await db.exists(`${PAY}flotilla/lock/idle`)) || undefined);
    const [plan, refused] = [await run(`${line} --plan`), await run(line)];
    await worker.close();
    expect(refused).toMatchObject({ code: 1, err: expect.stringContaining(`"${PAY}" has workers`) });
    expect(plan.out).toContain(`would restore queue ${PAY}`);
    expect(await payments().stats()).toMatchObject({ delayed: 1 });
    expect([await run(line), await keysOf()]).toMatchObject([{ code: 0 }, [`${PAY}settings`]]);
  },
);

test('load --queues stores nothing of a file beside a worker, and is not repeated after one has run', async () => {
  for (const id of ['a', 'b']) await payments().add(1, { id });
  await db.put('shop/orders/1', 'tea');
  const { out: dump } = await run('dump shop/');
  const file = join(temporaryDirectory(), 'shop.jsonl');
  writeFileSync(file, dump);
  await db.deleteRange({ prefix: '' });
  const worker = payments().work(() => {});
  await until('the worker', async () => (await db.exists(`${PAY}flotilla/lock/idle`)) || undefined);
  const refused = await run(`load ${file} --queues`);
  await worker.close();
  expect(refused).toMatchObject({ code: 1, err: expect.stringContaining(`"${PAY}" has workers`) });
  expect(await keysOf()).toEqual([]);

  intercept(`${PAY}w/b`, () => Promise.reject(new UnavailableError('no store')));
  expect((await run(`load ${file} --queues`)).code).toBe(3);
  vi.restoreAllMocks();
  await workOnce();
  const remove = `queue remove pay ${MARKER} --namespace shop/`;
  expect((await run('load - --queues', dump)).err).toContain(`flotilla ${remove}, and repeat the load`);
  await run(remove);
  expect(await run('load - --queues --if-absent', dump)).toMatchObject({ code: 0 });
  expect((await keysOf()).filter((key) => /j\/|restore/.test(key))).toEqual([`${PAY}j/a`, `${PAY}j/b`]);
});

test('does not restore the former timer of a job that was replaced', async () => {
  const line = `${await lose()} ${PAY}`;
  await payments().add(2, { id: 'a', delay: 3_600_000, ifExists: 'replace' });
  expect(await run(line)).toMatchObject({ code: 0 });
  expect([await payments().stats(), (await keysOf()).length]).toMatchObject([{ due: 1, delayed: 1 }, 6]);
});

test('--delete-extra plans no write to the pointer of an unchanged job', async () => {
  const line = `${await lose()} ${PAY} --delete-extra`;
  expect(await run(line)).toMatchObject({ code: 0 });
  const summary = parsed((await run(`${line} --plan --json`)).out).at(-1);
  expect(summary).toMatchObject({ existing: 6, overwritten: 0 });
});

test.each([
  ['restore', false],
  ['restore --overwrite', true],
  ['restore --delete-extra', true],
  ['load --if-absent', false],
  ['load', true],
])('%s leaves each job in one state; that of the copy: %s', async (command, resets) => {
  const fail = async (id: string): Promise<void> => {
    await payments().add(1, { id, attempts: 1, ifExists: 'replace' });
    await using _worker = payments().work(() => Promise.reject(new Error('declined')), { onError: () => {} });
    await until('the failure', () => db.get(`${PAY}failed/${id}`));
  };
  const postpone = (id: string, delay: number) => payments().add(delay, { id, delay, ifExists: 'replace' });
  const records = async () =>
    (await Array.fromAsync(db.scan({ prefix: PAY })))
      .map((record) => [record.key, record.text()])
      .filter(([key]) => !key?.includes('flotilla/lock/'));
  await fail('retried');
  for (const id of ['fails', 'replaced']) await postpone(id, 3_600_000);
  const copied = await records();
  const dest = temporaryDirectory();
  await run(`backup create ${dest}`);
  await fail('fails');
  for (const id of ['retried', 'replaced']) await postpone(id, 7_200_000);
  const current = await records();
  const { out } = await call(['dump', 'shop/', '--from-backup', dest]);
  const line = command.replace('restore', `restore ${dest} --prefix shop/`).replace('load', 'load -');
  expect(await run(`${line} --queues`, out)).toMatchObject({ code: 0 });
  expect(await records()).toEqual(resets ? copied : current);
});

test('continues an interrupted restore if no worker has run', async () => {
  const line = `${await lose()} ${PAY} --overwrite --delete-extra`;
  await interrupt(line);
  expect(await run(line)).toMatchObject({ code: 0 });
  expect([await payments().stats(), (await keysOf()).length]).toMatchObject([{ due: 2 }, 6]);
});

test('does not bring back a job that a worker has completed between two runs, until the marker is removed', async () => {
  const line = `${await lose()} ${PAY}`;
  await interrupt(line);
  await workOnce();
  const remove = `queue remove pay ${MARKER} --namespace shop/`;
  expect(await run(line)).toMatchObject({ code: 1, err: expect.stringContaining(`flotilla ${remove},`) });
  expect(await keysOf(`${PAY}j/`)).toEqual([`${PAY}j/b`]);
  expect([await run(remove), await run(line)]).toMatchObject([{ code: 0 }, { code: 0 }]);
  expect(await payments().stats()).toMatchObject({ due: 2, delayed: 0 });
});

test('writes no more to a queue once a worker has started', async () => {
  const line = `${await lose()} ${PAY}`;
  await payments().add(1, { id: 'newer' });
  intercept(`${PAY}j/b`, workOnce);
  expect(await run(line)).toMatchObject({
    code: 1,
    err: expect.stringContaining('a worker has run since it began'),
  });
  expect(await db.exists(`${PAY}j/b`)).toBe(false);
});

test.each(['load -', 'load - --plan'])('%s needs a choice for jobs in its input', async (line) => {
  await payments().add(1);
  const { out } = await run('dump shop/');
  await db.deleteRange({ prefix: '' });
  expect(await run(line, out)).toMatchObject({
    code: 1,
    err: expect.stringContaining(`work queue "${PAY}"`),
  });
  expect([(await run(`${line} --if-absent`, out)).code, await keysOf()]).toEqual([0, []]);
});
