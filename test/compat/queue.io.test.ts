import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { expect, test } from 'vitest';
import { withClient } from '../client/fixture.ts';
import { QUEUE_JOBS, type RecordedQueue, recordQueue } from './fixture/queue.ts';

const DIRECTORY = join(import.meta.dirname, 'queues');

function read(file: string): RecordedQueue {
  return JSON.parse(readFileSync(join(DIRECTORY, file), 'utf8'));
}

/** Removes the times and tokens. */
function layoutOf({ records }: RecordedQueue): string[] {
  return records
    .map(({ key, value }) => `${key} ${value}`.replace(/\b[\da-f]{12,}\b/g, ({ length }) => `<${length}>`))
    .sort();
}

test('the layout that the client writes is recorded', async () => {
  const current = await recordQueue();
  const version = process.env.FLOTILLA_RECORD_QUEUE;
  if (version !== undefined)
    writeFileSync(join(DIRECTORY, `${version}.json`), `${JSON.stringify(current, null, 2)}\n`, {
      flag: 'wx',
    });
  const advice = 'record a changed layout with FLOTILLA_RECORD_QUEUE=VERSION, and keep the older recordings';
  expect(readdirSync(DIRECTORY).map(read).map(layoutOf), advice).toContainEqual(layoutOf(current));
});

test.each(readdirSync(DIRECTORY))('the queue in %s drains', (file) =>
  withClient(async (db, cluster) => {
    for (const { key, value, ...expiry } of read(file).records) await db.put(key, value, expiry);
    const mail = db.namespace('shop/').queue('mail');
    expect(await mail.list('failed').toArray()).toMatchObject([{ id: 'a failed', error: 'Error: refused' }]);
    expect(await mail.list('incomplete').toArray()).toEqual([]);
    expect(await mail.retry('a failed')).toBe(true);
    const runs: [string, number, unknown][] = [];
    const worker = mail.work(({ id, attempt, data }) => runs.push([id, attempt, data]));
    await cluster.advance(10_000);
    await worker.close();
    const attempts = [1, 2, 2, 1, 1];
    expect(runs.sort()).toEqual(Object.entries(QUEUE_JOBS).map(([id, data], at) => [id, attempts[at], data]));
    expect(await db.count()).toBe(0);
  }),
);
