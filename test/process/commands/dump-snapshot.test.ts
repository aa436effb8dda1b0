// @module-tag release
import { Writable } from 'node:stream';
import { connect, type Db } from '@flotilla/client';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { inputOf, runInProcess } from '../../../packages/cli/src/testing/run-in-process.ts';
import { workingTree } from '../../support/process/checkout.ts';
import { removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { settled } from '../../support/process/shards.ts';

/** Their values exceed what a scan reads ahead. */
const keys = Array.from({ length: 3_000 }, (_, at) => `k/${String(at).padStart(4, '0')}`);
const value = 'x'.repeat(8_000);
let db: Db;
let endpoints: string[];

beforeAll(async () => {
  const { address } = await workingTree.startStore(
    's1',
    temporaryDirectory(),
    '--bootstrap=s1',
    '--shards=2',
  );
  endpoints = ['--endpoints', address];
  db = await connect({ endpoints: address, timeout: 60_000 });
  await db.admin.join({ 1: ['s1'] });
  await settled(db);
  await db.putMany(keys.map((key) => [key, value]));
});

afterAll(async () => {
  await db?.close();
  await endAll();
  removeDirectories();
});

/** Waits for a value of a metric `flotilla_read_snapshot…`. */
async function expectMetric(name: string, value: RegExp): Promise<void> {
  const read = async (): Promise<string | undefined> => {
    const lines = (await (await fetch(`http://${endpoints[1]}/metrics`)).text()).split('\n');
    return lines.find((line) => line.startsWith(`flotilla_read_snapshot${name} `))?.split(' ')[1];
  };
  await expect.poll(read, { timeout: 10_000 }).toMatch(value);
}

/** Dumps to a pipe whose reader waits for `meanwhile` before it takes the first chunk. */
async function dump(meanwhile: () => Promise<unknown>) {
  const chunks: Buffer[] = [];
  const stdout = new Writable({
    write(chunk, _encoding, done) {
      if (chunks.push(chunk) > 1) done();
      else meanwhile().then(() => done(), done);
    },
  });
  const { code, err } = await runInProcess(['dump', 'k/', ...endpoints], { stdout });
  return { code, err, lines: Buffer.concat(chunks).toString().trimEnd().split('\n') };
}

test('a slow reader gets the records and expiry times of the start', async () => {
  await db.put('k/ttl', 'old', { ttl: 3_600_000 });
  const before = await runInProcess(['dump', 'k/', '--read', 'follower', ...endpoints]);
  const { code, lines } = await dump(async () => {
    await db.put('k/ttl', 'new', { ttl: 60_000 });
    await db.put('k/z', 'new');
    await db.delete('k/2999');
    await expectMetric('s_open', /^1$/);
    await expectMetric('_image_bytes', /^\d{4,}$/);
  });
  expect(code).toBe(0);
  expect(lines.at(-1)).toMatch(/"old","expiresAt"/);
  expect(`${lines.join('\n')}\n` === before.out).toBe(true);
});

test('a closed pipe ends the dump, and frees its snapshot', async () => {
  const closed = () => Promise.reject(Object.assign(new Error('closed'), { code: 'EPIPE' }));
  // One more than a group can have.
  for (let run = 0; run < 17; run++) expect(await dump(closed)).toMatchObject({ code: 0, err: '' });
});

test('a signal leaves a dump that is marked as incomplete', async () => {
  const { code, err, lines } = await dump(async () => process.emit('SIGHUP', 'SIGHUP'));
  expect(code).toBe(1);
  expect(err).toMatch(/incomplete after [\d,]+ records: stopped by a signal/);
  expect(lines.at(-1)).toMatch(/^error: "the dump is incomplete/);
});

test('a lost snapshot fails the dump, and a load of its output', async () => {
  const large = Array.from({ length: 70 }, (_, at) => [`k/large/${at}`, 'x'.repeat(1_000_000)] as const);
  await db.putMany(large);
  const { code, err, lines } = await dump(() => db.deleteRange({ prefix: 'k/large/' }));
  expect(code).toBe(3);
  await expectMetric('s_lost_total{reason="memory"}', /^1$/);
  expect(err).toMatch(
    /incomplete after [\d,]+ records: the snapshot is lost, because .* too much memory.* --from-backup DIR/,
  );
  for (const tail of [lines.slice(-3), lines.slice(-1)]) {
    const loaded = await runInProcess(['load', '-', ...endpoints], { stdin: inputOf(tail) });
    expect(loaded.code).toBe(1);
  }
});
