import { CursorExpiredError, type Db, JobError, LeaseLostError, occurrenceOf } from '@flotilla/client';
import { describe, expect, test } from 'vitest';
import { type TestCluster, type TestClusterOptions, testCluster } from './test-cluster.ts';

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;
const START = Date.UTC(2027, 2, 26, 12);
const SMALL = { stores: 1, groups: 1, shards: 1 };

interface Scene {
  readonly cluster: TestCluster;
  readonly db: Db;
  /** Whole minutes since the start. */
  readonly minutes: () => number;
  /** The test fails if it is called. */
  readonly onError: (error: unknown) => void;
}

async function play(options: TestClusterOptions, program: (scene: Scene) => Promise<void>): Promise<string> {
  using cluster = testCluster({ startTime: START, ...options });
  const errors: unknown[] = [];
  const minutes = (): number => Math.floor((cluster.now() - START) / MINUTE);
  const db = cluster.client();
  await cluster.run(() => program({ cluster, db, minutes, onError: (error) => errors.push(error) }));
  expect(errors).toEqual([]);
  cluster.check();
  return cluster.hash;
}

describe('a jump', () => {
  test.for([1, 2, 3, 4])('runs each occurrence at its time, in two processes (seed %i)', async (seed) => {
    await play({ seed, layout: seed % 2 ? 'hash' : 'range' }, async ({ cluster, db, minutes, onError }) => {
      const seen: number[] = [];
      const delays: number[] = [];
      for (const client of [db, cluster.client()]) {
        const queue = client.queue('q');
        queue.schedule('s', {}, { cron: '0 1,13 * * *', onError });
        queue.work(
          (job) => {
            seen.push(minutes());
            delays.push(cluster.now() - (occurrenceOf(job)?.at ?? 0));
          },
          { onError },
        );
      }
      await cluster.jump(3 * DAY);
      expect(cluster.now()).toBe(START + 3 * DAY);
      expect(seen).toEqual([1, 13, 25, 37, 49, 61].map((hours) => hours * 60));
      expect(Math.max(...delays)).toBeLessThan(1_500);
    });
  });

  test('runs an occurrence at the start time, and leaves one at its end for later', async () => {
    await play({}, async ({ cluster, db, minutes, onError }) => {
      const seen: number[] = [];
      db.queue('q').schedule('s', {}, { every: HOUR, onError });
      db.queue('q').work(() => seen.push(minutes()), { onError });
      await cluster.jump(2 * HOUR);
      expect(seen).toEqual([0, 60]);
      await cluster.jump(HOUR);
      expect(seen).toEqual([0, 60, 120]);
    });
  });

  test('runs delayed jobs and retries at their times, and expires records', async () => {
    await play({}, async ({ cluster, db, minutes, onError }) => {
      const queue = db.queue<string>('q');
      const seen: string[] = [];
      await db.put('short', 'x', { ttl: 2 * DAY - 2_000 });
      await db.put('long', 'x', { ttl: 2 * DAY + 2_000 });
      await queue.add('retried', { delay: HOUR + 1_000 });
      await queue.add('later', { delay: 3 * DAY });
      queue.work(
        (job) => {
          seen.push(`${job.data} ${minutes()}`);
          if (job.data === 'retried' && job.attempt === 1) throw new JobError('busy', { delay: 5 * HOUR });
        },
        { onError: (error) => error instanceof JobError || onError(error) },
      );
      await cluster.jump(2 * DAY);
      expect([await db.exists('short'), await db.exists('long')]).toEqual([false, true]);
      expect(seen).toEqual(['retried 60', 'retried 360']);
      await queue.add('new', { delay: HOUR + 1_000 });
      await cluster.jump(2 * DAY);
      expect(seen.slice(2)).toEqual([`new ${49 * 60}`, `later ${72 * 60}`]);
    });
  });

  test('waits for a job that runs longer than its TTL, and for the jobs behind it', async () => {
    await play(SMALL, async ({ cluster, db, minutes, onError }) => {
      const queue = db.queue('q');
      const seen: unknown[] = [];
      for (const _ of [1, 2]) await queue.add({});
      queue.work(
        async ({ signal, attempt }) => {
          const startMs = cluster.now();
          for (let second = 0; second < 70; second++) await cluster.advance(1_000);
          seen.push([minutes(), Math.round(cluster.now() - startMs), attempt, signal.aborted]);
        },
        { ttl: 30_000, onError },
      );
      await cluster.jump(DAY);
      expect(seen).toEqual([
        [1, 70_000, 1, false],
        [2, 70_000, 1, false],
      ]);
    });
  });

  test.for([undefined, MINUTE])(
    'keeps a watch, but not an unused cursor (retention %s)',
    async (watchRetentionMs) => {
      await play({}, async ({ cluster, db, onError }) => {
        if (watchRetentionMs !== undefined) await db.admin.policy({ watchRetentionMs });
        db.queue('q').work(() => {}, { onError });
        await db.put('a/old', 'x', { ttl: 5 * HOUR });
        const unused = db.watch({ prefix: 'b/' });
        await unused.ready;
        await db.put('b/2', 'x');
        let cursor = '';
        for await (const event of unused) {
          cursor = event.cursor;
          break;
        }
        const events = db.watch({ prefix: 'a/' });
        await events.ready;
        const seen: string[] = [];
        const read = async (): Promise<void> => {
          for await (const { type, key } of events) if (seen.push(`${type} ${key}`) === 2) break;
        };
        await Promise.all([read(), cluster.jump(8 * HOUR).then(() => db.put('a/new', 'x'))]);
        expect(seen).toEqual(['delete a/old', 'put a/new']);
        await expect(db.watch({ prefix: 'b/', cursor }).ready).rejects.toThrow(CursorExpiredError);
      });
    },
  );

  test('ends a held lease, and its waiter takes the lock', async () => {
    await play({}, async ({ cluster, db }) => {
      const held = await db.lock('l', { ttl: 10_000 });
      const waiter = cluster.client().lock('l', { ttl: 10_000 });
      await cluster.jump(DAY);
      expect(held.signal.reason).toBeInstanceOf(LeaseLostError);
      const next = await waiter;
      expect(next.token).toBeGreaterThan(held.token);
      expect(next.signal.aborted).toBe(false);
    });
  });

  test('ends sleeps on time, and fails no call of a loop that polls', async () => {
    await play(SMALL, async ({ cluster, db, minutes }) => {
      const sleeps = [30_000, 5 * HOUR].map((ms) => cluster.advance(ms).then(minutes));
      let count = 0;
      const loop = async (): Promise<void> => {
        for (; cluster.now() < START + DAY; await cluster.advance(1_000))
          expect((await db.increment('n')).value).toBe(++count);
      };
      await Promise.all([loop(), cluster.jump(DAY)]);
      expect(await Promise.all(sleeps)).toEqual([0, 300]);
      expect(count).toBeLessThan(200);
    });
  });

  test('is downtime if the stores are down, so that only the latest occurrence follows', async () => {
    await play(SMALL, async ({ cluster, db }) => {
      const queue = db.queue('q');
      const seen: string[] = [];
      queue.schedule('s', {}, { cron: '0 0 * * *', onError: () => {} });
      queue.work((job) => seen.push(job.id), { onError: () => {} });
      await cluster.advance(1_000);
      cluster.kill('s1');
      await cluster.jump(3 * DAY);
      cluster.recover();
      await cluster.jump(HOUR);
      expect(seen).toEqual(['s@2027-03-29T00:00:00.000Z']);
    });
  });

  test('does not let a replaced declaration apply again', async () => {
    await play(SMALL, async ({ cluster, db, onError }) => {
      const seen: string[] = [];
      db.queue('q').schedule('s', 'old', { cron: '5 * * * *', onError });
      await cluster.advance(1_000);
      const queue = cluster.client().queue<string>('q');
      queue.schedule('s', 'new', { cron: '10 * * * *', onError });
      queue.work((job) => seen.push(job.data), { onError });
      await cluster.jump(15 * MINUTE);
      expect(seen).toEqual(['new']);
    });
  });

  test('follows a storm, and is the same in each run of a seed', async () => {
    const run = (): Promise<string> =>
      play({ seed: 7 }, async ({ cluster, db, minutes }) => {
        const seen: number[] = [];
        db.queue('q').schedule('s', {}, { cron: '0 0,6 * * *', onError: () => {} });
        db.queue('q').work(() => seen.push(minutes()), { onError: () => {} });
        const [stormEnd] = await Promise.all([cluster.storm(5_000).then(minutes), cluster.jump(DAY)]);
        expect([stormEnd, ...seen]).toEqual([0, 720, 1080]);
      });
    expect(await run()).toBe(await run());
  });

  test('can last years, after which the clocks agree and timers work', async () => {
    await play({}, async ({ cluster, db, minutes, onError }) => {
      const seen: number[] = [];
      db.queue('q').work(() => seen.push(minutes()), { onError });
      await cluster.jump(1_000 * DAY);
      await db.put('k', 'x', { ttl: 2_000 });
      await db.queue('q').add({}, { delay: 1_000 });
      expect(await db.exists('k')).toBe(true);
      await cluster.advance(2_100);
      expect([await db.exists('k'), seen]).toEqual([false, [1_000 * 24 * 60]]);
      expect(cluster.story(1_000).filter((line) => /clock/.test(line))).toEqual([]);
    });
  });

  test('works outside a program, and does not count towards the limit of one', async () => {
    using cluster = testCluster({ ...SMALL, startTime: new Date(START) });
    expect(cluster.now()).toBe(START);
    await cluster.jump(0);
    await cluster.jump(DAY);
    const stuck = cluster.run(() => cluster.jump(DAY).then(() => new Promise(() => {})), { withinMs: 500 });
    await expect(stuck).rejects.toThrow('has not ended within 500 ms');
    expect(cluster.now()).toBe(START + 2 * DAY + 500);
  });
});

describe('bad arguments', () => {
  test.for([
    ['2027-03-26', 'not the string'],
    [new Date('soon'), 'not an invalid Date'],
    [START / 1_000, 'in the years 2000 to 2099'],
    [Date.UTC(2000, 0, 1) - 1, 'in the years 2000 to 2099'],
    [new Date('2100-01-01T00:00Z'), 'not 2100-01-01T00:00:00.000Z'],
    [null, 'not null'],
  ] as const)('startTime %s', ([startTime, message]) => {
    expect(() => testCluster({ startTime: startTime as number })).toThrow(message);
  });

  test('jump', async () => {
    using cluster = testCluster({ ...SMALL, startTime: START });
    for (const ms of [new Date(START), '1d', undefined, Number.NaN, 5n])
      await expect(cluster.jump(ms as number)).rejects.toThrow('needs a duration in ms');
    await expect(cluster.jump(-1)).rejects.toThrow('cannot jump back');
    for (const ms of [START, Number.POSITIVE_INFINITY])
      await expect(cluster.jump(ms)).rejects.toThrow('pass a duration, not a date');
    expect(cluster.now()).toBe(START);
    const first = cluster.jump(DAY);
    await expect(cluster.jump(DAY)).rejects.toThrow('another jump has not ended');
    await first;
    cluster.close();
    await expect(cluster.jump(DAY)).rejects.toThrow('closed');
  });

  test.for(['2000-01-01T00:00Z', '2099-12-30T23:59Z'])('%s is within the limits', async (start) => {
    await play({ startTime: new Date(start) }, async ({ cluster, db }) => {
      await cluster.jump(DAY);
      expect((await db.increment('n')).value).toBe(1);
      await expect(cluster.jump(Date.UTC(2100, 0, 1) - cluster.now() + 1)).rejects.toThrow(
        'before the year 2100',
      );
    });
  });
});
