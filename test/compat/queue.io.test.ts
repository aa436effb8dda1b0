import { occurrenceOf } from '@flotilla/client';
import * as testkit from '@flotilla/testkit';
import { expect, test } from 'vitest';
import { withClient } from '../store/client/fixture.ts';
import {
  QUEUE_JOBS,
  QUEUE_SINCE,
  type RecordedQueue,
  SCHEDULE_EVERY_MS,
  SCHEDULE_SINCE,
  writeQueue,
} from './fixture/queue.ts';
import { readExpected } from './recorded-files.ts';
import { recordedReleases } from './releases.ts';

const releases = recordedReleases(QUEUE_SINCE);

function read(release: string): RecordedQueue {
  return readExpected(release, 'queue');
}

/** Released clients ignore these fields of a claim. */
const OPTIONAL_FIELDS = /,"startedAt":\d+,"worker":"[^"]*"/;

/** Removes the times, tokens and optional fields. */
function layoutOf({ records }: RecordedQueue): string[] {
  return records
    .map(({ key, value }) =>
      `${key} ${value.replace(OPTIONAL_FIELDS, '')}`.replace(
        /\b[\da-f]{12,}\b/g,
        ({ length }) => `<${length}>`,
      ),
    )
    .sort();
}

test('the client writes a released layout, so released workers can run its jobs', async () => {
  expect(releases.map(read).map(layoutOf)).toContainEqual(layoutOf(await writeQueue(testkit)));
});

test.each(releases)('a queue of %s with a job in each state drains', (release) =>
  withClient(async (db, cluster) => {
    for (const { key, value, ...expiry } of read(release).records) await db.put(key, value, expiry);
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

test.each(recordedReleases(SCHEDULE_SINCE))(
  'a schedule of %s catches up from its last occurrence',
  (release) =>
    withClient(async (db, cluster) => {
      for (const { key, value } of readExpected<RecordedQueue>(release, 'schedule').records)
        await db.put(key, value);
      const reports = db.queue('reports');
      const runs: [at: number | undefined, data: unknown][] = [];
      reports.work((job) => runs.push([occurrenceOf(job)?.at, job.data]));
      await cluster.advance(3.5 * SCHEDULE_EVERY_MS);
      // Without its record, the schedule would wait for the next occurrence.
      reports.schedule('often', 'new', { every: SCHEDULE_EVERY_MS });
      await cluster.advance(0.4 * SCHEDULE_EVERY_MS);
      const first = runs[0]?.[0] ?? 0;
      expect(runs).toEqual([
        [first, 'recorded'],
        [first + 2 * SCHEDULE_EVERY_MS, 'new'],
      ]);
    }),
);
