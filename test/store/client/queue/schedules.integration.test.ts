import process from 'node:process';
import {
  ClosedError,
  type Db,
  InvalidArgumentError,
  occurrenceOf,
  type ScheduleOptions,
} from '@flotilla/client';
import type { TestCluster } from '@flotilla/testkit';
import { expect, test, vi } from 'vitest';
import { withClient } from '../fixture.ts';
import { doubled, errorLog, keysOf, PREFIX, withScene } from './fixture.ts';
import { logOccurrences } from './schedule-log.ts';

/** Starts the program 200 ms after `start`, which is a multiple of 2, 3 and 4 s. */
function withStart(program: (db: Db, cluster: TestCluster, start: number) => Promise<void>): Promise<void> {
  return withClient(async (db, cluster) => {
    const start = Math.ceil(cluster.now() / 12_000) * 12_000;
    await cluster.advance(start + 200 - cluster.now());
    await program(db, cluster, start);
  });
}

const secondsAfter = (start: number, times: number[]): number[] =>
  times.map((time) => (time - start) / 1_000);

test.each([{ every: 2_000 }, { cron: '*/2 * * * * *', timezone: 'Asia/Kolkata' }])(
  'three processes add each occurrence of %j once, from the first after the declaration',
  (options) =>
    withStart(async (db, cluster, start) => {
      const { times } = logOccurrences(db);
      for (const name of ['a', 'b', 'c'])
        cluster.client({ name }).queue('mail').schedule('digest', 1, options);
      await cluster.advance(1_700);
      expect(times).toEqual([]);
      await cluster.advance(4_300);
      expect([secondsAfter(start, times), await keysOf(db)]).toEqual([[2, 4, 6], ['s/digest']]);
    }),
);

test('a failed job and a running job do not hold up the schedule', () =>
  withStart(async (db, cluster, start) => {
    const mail = db.queue('mail');
    const handler = (job: { id: string }) =>
      occurrenceOf(job)?.at === start + 1_000 ? new Promise(() => {}) : Promise.reject('no');
    mail.work(handler, { concurrency: 2, onError() {} });
    mail.schedule('digest', 1, { every: 1_000, attempts: 2, backoff: 10 });
    await cluster.advance(3_300);
    expect(await mail.list('failed').toArray()).toMatchObject(
      [2_000, 3_000].map((ms) => ({ id: `digest@${new Date(start + ms).toISOString()}`, attempt: 2 })),
    );
  }));

test('processes that are never up at an occurrence add it, and after downtime only the latest', () =>
  withStart(async (db, cluster, start) => {
    const { times } = logOccurrences(db);
    for (const downMs of [900, 900, 900, 900, 900, 7_000, 500]) {
      await db.queue('mail').schedule('digest', 1, { every: 2_000 }).close();
      await cluster.advance(downMs);
    }
    expect(secondsAfter(start, times)).toEqual([2, 4, 10]);
  }));

test('without a worker one job waits, and the latest occurrence follows it', () =>
  withStart(async (db, cluster, start) => {
    db.queue('mail').schedule('digest', 1, { every: 1_000 });
    await cluster.advance(6_000);
    expect(await db.queue('mail').stats()).toMatchObject({ due: 1, oldestDueMs: expect.closeTo(5_200, -3) });
    const { times } = logOccurrences(db);
    await cluster.advance(2_000);
    expect(secondsAfter(start, times)).toEqual([1, 7, 8]);
  }));

test.each(['same', 'other'])('a declaration in the %s client replaces the times and the data', (client) =>
  withStart(async (db, cluster, start) => {
    const { times, data } = logOccurrences(db);
    const mail = (client === 'same' ? db : cluster.client()).queue('mail');
    db.queue('mail').schedule('digest', 'old', { every: 2_000 });
    db.namespace('other/').queue('mail').schedule('digest', 'old', { every: 2_000 });
    await cluster.advance(3_300);
    // The new rule does not add its occurrence at 3 s.
    mail.schedule('digest', 'new', { every: 3_000 });
    await cluster.advance(6_000);
    db.queue('mail').schedule('digest', 'last', { every: 3_000 });
    await cluster.advance(9_000);
    expect(secondsAfter(start, times)).toEqual([2, 6, 9, 12, 15, 18]);
    expect(data).toEqual(['old', 'new', 'new', 'last', 'last', 'last']);
    expect((await db.namespace('other/').queue('mail').stats()).due).toBe(1);
  }),
);

test('the last of several declarations applies, and closing it ends the schedule', () =>
  withStart(async (db, cluster) => {
    const { data } = logOccurrences(db);
    const declare = (version: number) => db.queue('mail').schedule('digest', version, { every: 1_000 });
    const [first, , last] = [declare(1), declare(2), declare(3)];
    await first.close();
    await cluster.advance(2_000);
    await last.close();
    await cluster.advance(35_000);
    expect(data).toEqual([3, 3]);
  }));

test(
  'a replaced declaration applies with a warning while no process has the later one',
  { tags: ['release'] },
  () =>
    withScene(async (scene) => {
      using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
      const { data } = logOccurrences(scene.client('worker').db);
      for (const name of ['stable', 'canary']) {
        scene
          .client(name)
          .db.queue('mail')
          .schedule('digest', name, { every: 4_000, onError() {} });
        await scene.sleep(500);
      }
      const nextJobs = async (ms: number) => {
        data.length = 0;
        await scene.sleep(ms);
        return [...new Set(data)];
      };
      expect([await nextJobs(40_000), warn.mock.calls]).toEqual([['canary'], []]);
      scene.process('canary').gate.pause();
      await scene.sleep(500);
      expect(await nextJobs(40_000)).toEqual(['stable']);
      expect(warn.mock.calls).toMatchObject([[expect.any(String), { code: 'FLOTILLA_SCHEDULE_RESUMED' }]]);
      scene.process('canary').gate.resume();
      await scene.sleep(5_000);
      expect(await nextJobs(9_000)).toEqual(['canary']);
    }),
);

test('unschedule ends a schedule in all processes, and a later declaration starts a new one', () =>
  withStart(async (db, cluster, start) => {
    const { times } = logOccurrences(db);
    const mail = db.queue('mail');
    expect(await mail.unschedule('digest')).toBe(false);
    cluster.client().queue('mail').schedule('digest', 1, { every: 2_000 });
    await cluster.advance(2_000);
    mail.schedule('digest', 1, { every: 2_000 });
    expect([await mail.unschedule('digest'), await mail.unschedule('digest')]).toEqual([true, false]);
    await cluster.advance(4_000);
    const again = mail.schedule('digest', 1, { every: 2_000 });
    await cluster.advance(2_000);
    await again.close();
    await cluster.advance(4_000);
    expect(secondsAfter(start, times)).toEqual([2, 8]);
  }));

test.each([2_000, 3_000])(
  'a declaration (every %i ms) at once after unschedule resumes no older one',
  (every) =>
    withStart(async (db, cluster, start) => {
      const { times } = logOccurrences(db);
      const mail = db.queue('mail');
      cluster.client().queue('mail').schedule('digest', 1, { every: 2_000 });
      await cluster.advance(2_000);
      await mail.unschedule('digest');
      const again = mail.schedule('digest', 1, { every });
      await cluster.advance(2_000);
      await again.close();
      await cluster.advance(40_000);
      expect(secondsAfter(start, times)).toEqual([2, every === 2_000 ? 4 : 3]);
    }),
);

test.each([true, false])(
  'a restored record with an earlier removal ends no schedule (declared before its loss: %s)',
  (isEarly) =>
    withStart(async (db, cluster, start) => {
      const { times } = logOccurrences(db);
      const mail = db.queue('mail');
      const declare = () => mail.schedule('digest', 1, { every: 2_000 });
      declare();
      await mail.unschedule('digest');
      const again = declare();
      await cluster.advance(1_000);
      const key = `${PREFIX}s/digest`;
      const saved = (await db.get(key))?.text() ?? '';
      if (!isEarly) await again.close();
      await db.delete(key);
      if (!isEarly) declare();
      await cluster.advance(2_000);
      await db.put(key, saved);
      await cluster.advance(4_000);
      expect(secondsAfter(start, times)).toEqual([2, 4, 6]);
    }),
);

test('a process with other zone data does not add an occurrence again', () =>
  withClient(async (db, cluster) => {
    const { times } = logOccurrences(db);
    // It is 23:13 in Berlin.
    const due = Date.parse('2023-11-14T22:00Z');
    const options = { cron: '0 23 * * *', timezone: 'Europe/Berlin' };
    const rule = 'cron 0 23 * * * Europe/Berlin';
    // The first process was in summer time. The second has missed a day.
    for (const [name, at, offset] of [
      ['a', due - 3_600_000, 7_200_000],
      ['b', due - 86_400_000, 3_600_000],
    ] as const) {
      await db.put(`${PREFIX}s/${name}`, JSON.stringify({ v: 1, rule, since: 0, at, offset }));
      db.queue('mail').schedule(name, 1, options);
    }
    await cluster.advance(500);
    expect(times).toEqual([due]);
    expect((await db.get(`${PREFIX}s/b`))?.json()).toMatchObject({ at: due, offset: 3_600_000 });
  }));

test('new data applies at once, and a new rule also in short-lived processes', () =>
  withStart(async (db, cluster, start) => {
    const { times, data } = logOccurrences(db);
    for (const [version, every] of [2_000, 2_000, 3_000, 3_000].entries()) {
      await db.queue('mail').schedule('digest', version, { every }).close();
      await cluster.advance(2_100);
    }
    expect([secondsAfter(start, times), data]).toEqual([
      [2, 6],
      [1, 3],
    ]);
  }));

test('after a canary with another rule has ended, downtime still loses no occurrence', () =>
  withStart(async (db, cluster, start) => {
    const { times } = logOccurrences(db);
    const mail = db.queue('mail');
    const stable = mail.schedule('digest', 1, { every: 2_000 });
    await cluster.advance(300);
    await cluster.client().queue('mail').schedule('digest', 1, { every: 3_000 }).close();
    await stable.close();
    await cluster.advance(2_000);
    mail.schedule('digest', 1, { every: 2_000 });
    await cluster.advance(500);
    expect(secondsAfter(start, times)).toEqual([2]);
  }));

test('the latest declaration regains a record that version 0.8.0 has written', () =>
  withStart(async (db, cluster, start) => {
    const { times } = logOccurrences(db);
    cluster.client().queue('mail').schedule('digest', 1, { every: 1_000 });
    await cluster.advance(300);
    db.queue('mail').schedule('digest', 1, { every: 3_000 });
    await cluster.advance(1_000);
    await db.put(`${PREFIX}s/digest`, JSON.stringify({ v: 1, rule: 'every 4000', since: start, at: 0 }));
    await cluster.advance(2_000);
    expect(secondsAfter(start, times)).toEqual([3]);
    const record = { v: 1, rule: 'every 3000', since: expect.closeTo(start + 500, -2), at: start + 3_000 };
    expect((await db.get(`${PREFIX}s/digest`))?.json()).toMatchObject(record);
  }));

test.each([1_000, 3_000])('a write of 0.8.0 with the latest rule does not revive every %i', (every) =>
  withStart(async (db, cluster, start) => {
    const { data } = logOccurrences(db);
    cluster.client().queue('mail').schedule('digest', 'old', { every });
    await cluster.advance(300);
    db.queue('mail').schedule('digest', 'new', { every: 3_000 });
    await cluster.advance(3_000);
    const key = `${PREFIX}s/digest`;
    const { declared } = (await db.get(key))?.json<{ lease: { declared: number } }>().lease ?? {};
    await db.put(key, JSON.stringify({ v: 1, rule: 'every 3000', since: start, at: start + 3_000 }));
    await cluster.advance(3_000);
    expect(data).toEqual(['new', 'new']);
    expect((await db.get(key))?.json()).toMatchObject({ lease: { declared, until: start + 9_000 } });
  }),
);

test('the deletion of the record repeats no occurrence', () =>
  withStart(async (db, cluster, start) => {
    const { times } = logOccurrences(db);
    db.queue('mail').schedule('digest', 1, { every: 2_000 });
    await cluster.advance(2_000);
    await db.delete(`${PREFIX}s/digest`);
    await cluster.advance(2_000);
    expect(secondsAfter(start, times)).toEqual([2, 4]);
  }));

test.each([
  ['{"v":2}', 'upgrade the client'],
  ['text', 'delete the key'],
  ['{"v":1,"rule":"","since":0,"at":0,"former":[null]}', 'delete the key'],
  ['{"v":1,"rule":"every 1000","since":0,"at":4000000000000}', '2096-10-02T07:06:40.000Z, is in the future'],
])('the record %s is kept and printed once, until it is deleted', (value, message) =>
  withClient(async (db, cluster) => {
    using printed = vi.spyOn(console, 'error').mockImplementation(() => {});
    await db.put(`${PREFIX}s/digest`, value);
    db.queue('mail').schedule('digest', 1, { every: 1_000 });
    await cluster.advance(2_500);
    expect(printed.mock.calls.map(([text]) => text)).toEqual([expect.stringContaining(message)]);
    expect((await db.delete(`${PREFIX}s/digest`, { previous: true })).previous?.text()).toBe(value);
    await cluster.advance(3_000);
    expect((await db.queue('mail').stats()).due).toBe(1);
  }),
);

test.each([false, true])('db.close ends a schedule without an error (drain: %s)', (drain) =>
  withClient(async (db, cluster) => {
    const { codes, onError } = errorLog();
    const other = cluster.client({ name: 'other' });
    const mail = other.queue('mail');
    const schedules = [mail.schedule('a', 1, { every: 1_000, onError })];
    await cluster.advance(50);
    schedules.push(mail.schedule('b', 1, { every: 1_000, onError }));
    await other.close({ drain });
    await cluster.advance(2_000);
    await Promise.all(schedules.map((schedule) => schedule.close()));
    expect([codes, (await db.queue('mail').stats()).due]).toEqual([[], 0]);
    expect(() => mail.schedule('c', 1, { every: 1_000 })).toThrow(ClosedError);
  }),
);

const misuses: [string, unknown][] = [
  ['must be an object', '* * * * *'],
  ['must be an object', undefined],
  ['either every or cron', {}],
  ['either every or cron', { every: 1_000, cron: '* * * * *' }],
  ['every must be a whole number of at least 1000', { every: 999 }],
  ['every must be a whole number', { every: '1h' }],
  ['every must be at most', { every: 1e18 }],
  ['timezone does not apply', { every: 1_000, timezone: 'UTC' }],
  ['five or six fields', { cron: '* * * *' }],
  ['five or six fields', { cron: '0 0 0 1 1 * 2020' }],
  ['five or six fields', { cron: '2030-01-01T00:00:00' }],
  ['minute: 61', { cron: '61 * * * *' }],
  ['no date matches', { cron: '0 0 30 2 *' }],
  ['@reboot', { cron: '@reboot' }],
  ['cron must be a string', { cron: 5 }],
  ['"Europe/Berln" is not a time zone', { cron: '@daily', timezone: 'Europe/Berln' }],
  ['"" is not a time zone', { cron: '@daily', timezone: '' }],
  ['use "timezone"', { cron: '@daily', tz: 'UTC' }],
  ['use "timezone"', { cron: '@daily', timeZone: 'UTC' }],
  ['attempts must be', { cron: '@daily', attempts: 0 }],
  ['onError must be a function', { cron: '@daily', onError: 1 }],
];

test('an invalid declaration throws at once', () =>
  withClient(async (db) => {
    const mail = db.queue('mail', { schema: doubled });
    for (const [message, options] of misuses) {
      const declare = () => mail.schedule('digest', 1, options as ScheduleOptions);
      expect(declare, message).toThrow(InvalidArgumentError);
      expect(declare).toThrow(message);
    }
    expect(() => mail.schedule('n'.repeat(129), 1, { every: 1_000 })).toThrow('1 to 128 bytes');
    expect(() => mail.schedule('digest', 'one' as never, { every: 1_000 })).toThrow('not a number');
    expect(await db.count()).toBe(0);
  }));
