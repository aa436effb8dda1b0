// @module-tag release
import { cpSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, type Db, type FollowEvent } from '@flotilla/client';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import { withKeyFile } from '../../../packages/cli/src/recovery/destination/keyed-destination.ts';
import { openBackupStore } from '../../../packages/cli/src/recovery/destination/open-store.ts';
import { S3Mock } from '../../../packages/cli/src/testing/s3-mock.ts';
import { Cluster, withEndpoints } from '../../support/process/cluster.ts';
import { call } from '../../support/process/in-process.ts';
import { removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { settled } from '../../support/process/shards.ts';
import { until } from '../../support/process/waits.ts';

// `backup history` on encrypted destinations. The archiver and the commands run in this process.

interface Line {
  readonly event: string;
  readonly id: string;
  readonly at: string;
  readonly writes: number;
  readonly deletes: number;
  readonly flags: readonly string[];
}

const keyFile = join(temporaryDirectory(), 'backup.key');
const records = Array.from({ length: 50 }, (_, at) => [`p/${at}`, 'v'.repeat(at < 3 ? 1e6 : at)] as const);
let address: string;
let db: Db;

beforeAll(async () => {
  writeFileSync(keyFile, '1a'.repeat(32));
  address = (await Cluster.bootstrap({ stores: 1, shards: 2 })).store('s1').address;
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

function run(...args: readonly string[]): ReturnType<typeof call> {
  return call(withEndpoints([...args, '--encryption-key', keyFile], address));
}

async function historyOf(dest: string, ...flags: readonly string[]) {
  const { code, out } = await run('backup', 'history', dest, '--json', ...flags);
  const lines = out.split('\n').map((line): Line => JSON.parse(line));
  const of = (kind: string): Line[] => lines.filter(({ event }) => event === kind);
  const sum = (kind: 'writes' | 'deletes'): number =>
    of('changes').reduce((total, line) => total + line[kind], 0);
  return { code, of, writes: sum('writes'), deletes: sum('deletes'), unseen: of('unseen') };
}

/** Archives the writing and deleting of the records, and returns the number of writes to the key `tick`. */
async function archive(dest: string, backups: number): Promise<number> {
  const stop = new AbortController();
  const events: FollowEvent['event'][] = [];
  const count = (kind: string): number => events.filter((event) => event === kind).length;
  const ended = db.admin.follow({
    to: await withKeyFile(await openBackupStore(dest), keyFile),
    every: 100,
    fullEvery: backups > 1 ? 1_000 : undefined,
    signal: stop.signal,
    onEvent: ({ event }) => void events.push(event),
  });
  let ticks = 0;
  const writeUntil = (key: string, kind: string, total: number) =>
    until(`${total} events ${kind}`, async () => {
      await db.put(key, '');
      ticks += Number(key === 'tick');
      return count(kind) >= total || undefined;
    });
  await until('a backup', () => count('created') > 0 || undefined);
  await db.putMany(records);
  await writeUntil('tick', 'created', backups);
  // The first of the two points may have begun before the last write.
  await writeUntil('other', 'point', count('point') + 2);
  await db.deleteRange({ prefix: 'p/' });
  await db.put('p/new', '');
  await writeUntil('other', 'point', count('point') + 2);
  stop.abort();
  await ended;
  await db.admin.unfollow();
  return ticks;
}

test('counts each change once across full backups in S3, and leads from an empty restore to the deleted keys', async () => {
  const mock = new S3Mock();
  using _ = { [Symbol.dispose]: () => mock.close() };
  for (const [name, value] of Object.entries(await mock.start())) vi.stubEnv(name, value);
  const dest = 's3://bucket/backups';
  const ticks = await archive(dest, 2);
  expect(await historyOf(dest, '--prefix', '74', '--hex')).toMatchObject({
    code: 0,
    writes: ticks,
    deletes: 0,
  });
  for (const [prefix, code] of [
    ['p/', 0],
    ['p/1', 1],
  ] as const) {
    expect(await run('restore', dest, '--prefix', prefix, '--at', 'latest')).toMatchObject({
      code,
      err: expect.stringContaining(
        `flotilla backup history ${dest} --prefix ${prefix} --encryption-key ${keyFile}`,
      ),
    });
  }
  const history = await historyOf(dest, '--prefix', 'p/');
  expect(history).toMatchObject({ code: 0, writes: 51, deletes: 50, unseen: [] });
  const flags = history.of('largest-deletion').flatMap((line) => line.flags);
  expect((await run('restore', dest, '--prefix', 'p/', ...flags)).out).toContain('created 50 keys');
  expect((await run('restore', dest, '--prefix', 'p/', ...flags)).err).toContain('add --overwrite');
});

test('names the periods that have no points or an unreadable file', async () => {
  const dest = temporaryDirectory();
  await archive(dest, 1);
  expect(await run('restore', dest, '--prefix', 'p/', '--plan')).toMatchObject({
    code: 1,
    err: expect.stringMatching(/needs a time.*backup history/),
  });
  await run('backup', 'create', dest);
  const history = await historyOf(dest, '--prefix', 'p/', '--since', '1h30m');
  expect(history).toMatchObject({ code: 0, deletes: 50, unseen: [{ reason: 'no-points' }] });
  const { id, at } = history.of('changes').find(({ deletes }) => deletes > 0) as Line;
  expect(history.of('largest-deletion')).toMatchObject([{ flags: ['--at', at] }]);
  const lost = {
    writes: 50,
    unseen: [{ reason: 'unreadable', from: Date.parse(at) }, { reason: 'no-points' }],
  };
  for (const [damage, expected] of [
    [(copy: string) => truncateSync(join(copy, id), 100), lost],
    [
      (copy: string) => rmSync(join(copy, history.of('changes')[0]?.id ?? '')),
      { writes: 0, unseen: [{ reason: 'unreadable' }, {}] },
    ],
    [
      (copy: string) => truncateSync(join(copy, id, '..', 'manifest.json'), 100),
      { unseen: [{ reason: 'unreadable' }] },
    ],
    [
      (copy: string) => rmSync(join(copy, id, '..', 'manifest.json')),
      { code: 0, unseen: [{ reason: 'no-manifest' }] },
    ],
  ] as const) {
    const copy = temporaryDirectory();
    cpSync(dest, copy, { recursive: true });
    damage(copy);
    expect(await historyOf(copy, '--prefix', 'p/')).toMatchObject({ code: 2, deletes: 0, ...expected });
  }
  vi.spyOn(Date, 'now').mockReturnValue(Date.parse(at) + 3_600_001);
  expect(await historyOf(dest, '--prefix', 'p/', '--since', '1h')).toMatchObject({ writes: 1, deletes: 50 });
});

test('counts the jobs of a work queue only for a prefix that names it', async () => {
  const dest = temporaryDirectory();
  const stop = new AbortController();
  const events: FollowEvent['event'][] = [];
  const ended = db.admin.follow({
    to: await withKeyFile(await openBackupStore(dest), keyFile),
    every: 100,
    signal: stop.signal,
    onEvent: ({ event }) => void events.push(event),
  });
  // The first of the two points may have begun before the last write.
  const awaitPoints = (): Promise<unknown> => {
    const wanted = events.length + 2;
    return until('two points', async () => {
      await db.put('other', '');
      return events.length >= wanted || undefined;
    });
  };
  await until('a backup', () => events.includes('created') || undefined);
  const queue = db.namespace('p/').queue('mail');
  const ids = Array.from({ length: 30 }, (_, at) => `${at}`);
  for (const id of ids) await queue.add({}, { id });
  for (const id of ids) await queue.remove(id);
  await db.putMany(records.slice(-10));
  await awaitPoints();
  await db.deleteRange({ prefix: 'p/4' });
  await awaitPoints();
  stop.abort();
  await ended;
  await db.admin.unfollow();

  const history = await historyOf(dest, '--prefix', 'p/');
  expect(history).toMatchObject({ writes: 10, deletes: 10 });
  expect(history.of('largest-deletion')).toMatchObject([{ deletes: 10 }]);
  expect((await run('backup', 'history', dest, '--prefix', 'p/')).err).toContain('such as "p/queue/{mail}/"');
  const jobs = await historyOf(dest, '--prefix', 'p/queue/{mail}');
  expect(jobs.deletes).toBeGreaterThanOrEqual(ids.length);
  expect(jobs.of('largest-deletion')).toEqual([]);
});
