import process from 'node:process';
import type { Job } from '@flotilla/client';
import { testCluster } from '@flotilla/testkit';
import { expect, test, vi } from 'vitest';
import { withClient } from '../fixture.ts';
import { codeOf, doubled, errorLog, keysOf } from './fixture.ts';

test('a lone worker runs jobs in order, each after its delay, and leaves no record', () =>
  withClient(async (db, cluster) => {
    const mail = db.queue('mail', { schema: doubled });
    await mail.add(9, { delay: 700 });
    await mail.add(8, { id: 'distant', delay: 2 ** 32 });
    for (const data of [1, 2, 3]) await mail.add(data, { id: `job ${data}` });
    const seen: number[] = [];
    await using _ = mail.work((job) => seen.push(job.data));
    await cluster.advance(600);
    expect(seen).toEqual([2, 4, 6]);
    await cluster.advance(150);
    expect(seen).toEqual([2, 4, 6, 18]);
    await mail.add(5);
    await cluster.advance(50);
    expect(seen.at(-1)).toBe(10);
    expect(await keysOf(db)).toEqual(['j/distant', 't/TIME/distant', 'w/distant']);
  }));

test('a job that throws backs off, blocks no other, fails, and can be retried', () =>
  withClient(async (db, cluster) => {
    const mail = db.queue('mail');
    await mail.add('bad', { id: 'a', attempts: 3, backoff: 400 });
    await mail.add('good', { id: 'b' });
    const starts: number[] = [];
    const reports: unknown[] = [];
    const handler = (job: Job<unknown>): void => {
      if (job.data === 'good') return;
      starts.push(cluster.now());
      throw new Error(`attempt ${job.attempt} of ${job.attempts}`);
    };
    const worker = mail.work(handler, { onError: (_, job) => reports.push(job) });
    await cluster.advance(200);
    expect(await mail.get('b')).toBeUndefined();
    expect(await mail.get('a')).toMatchObject({
      state: 'delayed',
      attempt: 1,
      error: 'Error: attempt 1 of 3',
    });
    await cluster.advance(2_000);
    await worker.close();
    const [first = 0, second = 0, third = 0] = starts;
    expect(second - first).toSatisfy((ms: number) => ms >= 395 && ms < 560);
    expect(third - second).toSatisfy((ms: number) => ms >= 795 && ms < 1_060);
    expect(reports).toEqual([1, 2, 3].map((attempt) => ({ id: 'a', attempt, final: attempt === 3 })));
    expect(await mail.list('failed').toArray()).toMatchObject([
      { id: 'a', data: 'bad', attempt: 3, attempts: 3, error: 'Error: attempt 3 of 3' },
    ]);
    expect(await keysOf(db)).toEqual(['failed/a', 'j/a']);
    expect([await mail.retry('a'), await mail.retry('a'), await mail.retry('b')]).toEqual([
      true,
      false,
      false,
    ]);
    expect(await mail.get('a')).toMatchObject({ state: 'due', attempt: 0 });
  }));

test('data that fails the schema costs an attempt, so that newer code can take the job', () =>
  withClient(async (db, cluster) => {
    await db.queue('mail').add('text', { id: 'a' });
    const { codes, onError } = errorLog();
    await using _ = db.queue('mail', { schema: doubled }).work(() => expect.unreachable(), { onError });
    await cluster.advance(200);
    expect(codes).toEqual(['FLOTILLA_INVALID_VALUE']);
    expect(await db.queue('mail').get('a')).toMatchObject({ state: 'delayed', attempt: 1 });
  }));

test('a worker fills its slots and no more, and renews long jobs', () =>
  withClient(async (db, cluster) => {
    const mail = db.queue('mail');
    for (let number = 0; number < 4; number++) await mail.add(number);
    const { codes, onError } = errorLog();
    const handler = (job: Job<unknown>) =>
      job.complete(async (tx) => {
        await cluster.advance(3_000);
        tx.increment('sent');
      });
    await using _ = mail.work(handler, { concurrency: 3, ttl: 2_000, onError });
    await cluster.advance(2_800);
    expect(await mail.stats()).toMatchObject({ due: 1, delayed: 0, running: 3, failed: 0 });
    await cluster.advance(3_500);
    expect([(await db.get('sent'))?.text(), codes, await keysOf(db)]).toEqual(['4', [], []]);
  }));

test('a failed completion fails the attempt, even if the handler catches or ignores it', () =>
  withClient(async (db, cluster) => {
    const mail = db.queue('mail');
    for (const id of ['caught', 'ignored', 'repeated', 'twice']) await mail.add(id, { id, attempts: 1 });
    const { codes, onError } = errorLog();
    const handler = async (job: Job<unknown>): Promise<void> => {
      if (job.id === 'twice') await job.complete();
      const completion = job.complete(async (tx) => tx.increment('stock', -1, { min: 0 }));
      if (job.id === 'twice') await completion;
      if (job.id !== 'ignored') await completion.catch(() => {});
      if (job.id === 'repeated') await job.complete(async (tx) => tx.put('sold out', ''));
    };
    await using _ = mail.work(handler, { onError });
    await cluster.advance(500);
    expect(codes).toEqual(['FLOTILLA_OUT_OF_RANGE', 'FLOTILLA_OUT_OF_RANGE', 'FLOTILLA_INVALID_ARGUMENT']);
    expect(await keysOf(db)).toEqual(['failed/caught', 'failed/ignored', 'j/caught', 'j/ignored']);
    expect(await db.exists('sold out')).toBe(true);
  }));

test('a completion can add the next job under the same ID', () =>
  withClient(async (db, cluster) => {
    const mail = db.queue<number>('mail');
    await mail.add(1, { id: 'a' });
    const seen: number[] = [];
    await using _ = mail.work(async (job) => {
      seen.push(job.data);
      if (job.data < 3)
        await job.complete(async (tx) => mail.in(tx).add(job.data + 1, { id: 'a', delay: 50 }));
    });
    await cluster.advance(500);
    expect([seen, await keysOf(db)]).toEqual([[1, 2, 3], []]);
  }));

test.each([
  ['completes', (job: Job<unknown>) => job.complete(async (tx) => tx.put('effect', ''))],
  ['returns', () => {}],
  ['throws', () => Promise.reject(new Error('late'))],
])('the handler of a removed job that %s cannot change a new job with its ID', (_, end) =>
  withClient(async (db, cluster) => {
    const mail = db.queue('mail');
    await mail.add('old', { id: 'a' });
    const { codes, onError } = errorLog();
    await using _worker = mail.work((job) => cluster.advance(300).then(() => end(job)), { onError });
    await cluster.advance(100);
    expect([await mail.retry('a'), await mail.remove('a'), await mail.remove('a')]).toEqual([
      false,
      true,
      false,
    ]);
    await mail.add('new', { id: 'a', delay: 60_000 });
    await cluster.advance(400);
    expect(codes).toHaveLength(1);
    expect(await db.exists('effect')).toBe(false);
    expect(await mail.get('a')).toMatchObject({ data: 'new', state: 'delayed', attempt: 0 });
  }),
);

test('the signal of a removed job aborts at the next renewal', () =>
  withClient(async (db, cluster) => {
    const mail = db.queue('mail');
    await mail.add(1, { id: 'a' });
    const { codes, onError } = errorLog();
    const handler = ({ signal }: Job<unknown>) =>
      new Promise((resolve) => signal.addEventListener('abort', resolve));
    await using _ = mail.work(handler, { ttl: 2_000, onError });
    await cluster.advance(100);
    await mail.remove('a');
    await cluster.advance(700);
    expect([codes, await keysOf(db)]).toEqual([['FLOTILLA_LEASE_LOST'], []]);
  }));

test.each(['worker', 'client'])(
  'closing the %s gracefully finishes the running job and claims no other',
  (closed) =>
    withClient(async (db, cluster) => {
      for (const id of ['a', 'b']) await db.queue('mail').add(1, { id });
      const own = cluster.client();
      const worker = own.queue('mail').work(async (job) => {
        await cluster.advance(500);
        await own.put(`sent/${job.id}`, '');
      });
      await cluster.advance(200);
      await (closed === 'worker' ? worker.close() : own.close({ drain: true }));
      await worker.done;
      expect(await keysOf(db)).toEqual(['j/b', 't/TIME/b', 'w/b']);
      expect([await db.exists('sent/a'), await db.count()]).toEqual([true, 4]);
    }),
);

test('an idle worker releases its lock when it closes', () =>
  withClient(async (db, cluster) => {
    const workers = [1, 2].map(() => db.queue('mail').work(() => {}));
    await cluster.advance(200);
    expect(await db.count()).toBe(1);
    await Promise.all(workers.map((worker) => worker.close()));
    expect(await db.count()).toBe(0);
  }));

test('closing the client ends its workers and aborts their jobs', () =>
  withClient(async (db, cluster) => {
    await db.queue('mail').add(1);
    const { codes, onError } = errorLog();
    const handler = ({ signal }: Job<unknown>) =>
      new Promise((resolve) => signal.addEventListener('abort', resolve));
    const workers = [1, 2, 3].map(() => db.queue('mail').work(handler, { onError }));
    await cluster.advance(300);
    await db.close();
    await Promise.all(workers.map(({ done }) => done));
    await cluster.advance(500);
    expect(codes).toEqual(['FLOTILLA_LEASE_LOST']);
    expect(() => db.queue('mail').work(handler)).toThrow('the client was closed');
    expect(await db.queue('mail').add(1).catch(codeOf)).toBe('FLOTILLA_CLOSED');
  }));

test('errors become warnings without onError, or if it fails', () =>
  withClient(async (db, cluster) => {
    using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    for (const name of ['one', 'two']) await db.queue(name).add(1);
    const handler = () => Promise.reject({ notJson: 1n });
    await using _one = db.queue('one').work(handler);
    await using _two = db.queue('two').work(handler, { onError: () => Promise.reject(new Error('no log')) });
    await cluster.advance(200);
    expect(warn.mock.calls.map(([message]) => message).sort()).toEqual([
      'a job failed in "queue/{one}/": an object was thrown',
      'onError failed in "queue/{two}/": Error: no log',
    ]);
  }));

test('a queue works in namespaces with hash tags and stray braces', async () => {
  using cluster = testCluster({ stores: 1, groups: 2, shards: 4 });
  await cluster.run(async () => {
    for (const prefix of ['{eu}/', 'a{}/', 'b{/', 'c}/']) {
      const db = cluster.client().namespace(prefix);
      await db.transaction(async (tx) => db.queue('mail').in(tx).add(1, { id: '{x}' }));
      await using _ = db.queue('mail').work((job) => job.complete(async (tx) => tx.put('sent', job.id)));
      await cluster.advance(300);
      expect([(await db.get('sent'))?.text(), await keysOf(db)]).toEqual(['{x}', []]);
    }
  });
});

test('the claim is renewed while complete runs its body again', () =>
  withClient(async (db, cluster) => {
    const mail = db.queue('mail');
    await mail.add(1);
    const { codes, onError } = errorLog();
    const attempts: number[] = [];
    const handler = (job: Job<unknown>) =>
      job.complete(async (tx) => {
        await tx.get('changed');
        if (attempts.push(job.attempt) === 1) await db.put('changed', 'yes');
        await cluster.advance(1_800);
        tx.increment('effects');
      });
    await using _ = mail.work(handler, { ttl: 2_000, onError });
    await cluster.advance(6_000);
    expect([attempts, codes, (await db.get('effects'))?.text()]).toEqual([[1, 1], [], '1']);
  }));

test('removeFailed leaves a job that is not failed', () =>
  withClient(async (db, cluster) => {
    const mail = db.queue('mail');
    await mail.add(1, { id: 'a', attempts: 1 });
    expect(await mail.removeFailed('a')).toBe(false);
    await using _ = mail.work(() => Promise.reject(new Error('no')), { onError() {} });
    await cluster.advance(200);
    expect([await mail.removeFailed('a'), await keysOf(db)]).toEqual([true, []]);
  }));
