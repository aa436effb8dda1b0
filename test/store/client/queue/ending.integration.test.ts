import process from 'node:process';
import { type FailedAttempt, type Job, JobError } from '@flotilla/client';
import { expect, test, vi } from 'vitest';
import { withClient } from '../fixture.ts';
import { codeOf, errorLog, keysOf, withScene } from './fixture.ts';

const never = (): Promise<never> => new Promise(() => {});

function untilAborted({ signal }: Job<unknown>): Promise<unknown> {
  return new Promise((resolve) => signal.addEventListener('abort', resolve));
}

test.each(['worker', 'client'])('closing the %s hands back the jobs that outlast the timeout', (closed) =>
  withClient(async (db, cluster) => {
    const mail = db.queue('mail');
    const ids = ['hangs', 'returns', 'throws'];
    for (const id of ids) await mail.add(1, { id, attempts: 1 });
    const before = await mail.list('due').toArray();
    const own = cluster.client();
    const { codes, onError } = errorLog();
    const handler = async (job: Job<unknown>): Promise<void> => {
      await (job.id === 'hangs' ? never() : untilAborted(job));
      if (job.id === 'throws') job.signal.throwIfAborted();
    };
    const worker = own.queue('mail').work(handler, { concurrency: 3, onError });
    await cluster.advance(200);
    expect(await mail.stats()).toMatchObject({ running: 3 });
    const startMs = cluster.now();
    await (closed === 'worker' ? worker.close({ timeout: 400 }) : own.close({ drain: true, timeout: 400 }));
    expect(cluster.now() - startMs).toSatisfy(
      (ms: number) => ms > 290 && ms < (closed === 'worker' ? 500 : 400),
    );
    await own.close();
    expect([await mail.list('due').toArray(), codes]).toEqual([before, []]);
    const runs: string[] = [];
    await using _ = mail.work(({ id, attempt }) => runs.push(`${id} ${attempt}`));
    await cluster.advance(200);
    expect(runs.sort()).toEqual(ids.map((id) => `${id} 1`));
  }),
);

test('a handler that ignores its signal cannot complete a job that was handed back', () =>
  withClient(async (db, cluster) => {
    const mail = db.queue('mail');
    await mail.add(1);
    const results: unknown[] = [];
    const start = (name: string, ms: number) =>
      mail.work(async (job) => {
        await cluster.advance(ms);
        results.push(await job.complete(async (tx) => tx.append('effects', name)).catch(codeOf));
      });
    const old = start('old', 1_000);
    await cluster.advance(200);
    await old.close({ timeout: 100 });
    await using _ = start('new', 2_000);
    await cluster.advance(3_000);
    expect([results, (await db.get('effects'))?.text()]).toEqual([['FLOTILLA_LEASE_LOST', undefined], 'new']);
  }));

test('a closing worker keeps no job that it has not started, whenever it is closed', () =>
  withClient(async (db, cluster) => {
    for (let ms = 0; ms < 40; ms++) {
      const queue = db.queue(`queue ${ms}`);
      await Promise.all(Array.from({ length: 30 }, () => queue.add(1)));
      let started = 0;
      const worker = queue.work(() => started++);
      await cluster.advance(ms);
      const left = 30 - started;
      await worker.close();
      const attempts = (await queue.list('due').toArray()).map(({ attempt }) => attempt);
      expect([attempts, await queue.stats()]).toMatchObject([Array(left).fill(0), { running: 0 }]);
    }
  }));

test('the timeout aborts the signal, fails the attempt and frees the slot', () =>
  withClient(async (db, cluster) => {
    const mail = db.queue('mail');
    for (const id of ['a hangs', 'b returns', 'c works']) await mail.add(1, { id, attempts: 2, backoff: 10 });
    const { codes, onError } = errorLog();
    const handler = (job: Job<unknown>) =>
      job.id === 'a hangs' ? never() : job.id === 'b returns' ? untilAborted(job) : cluster.advance(250);
    await using _ = mail.work(handler, { timeout: 300, onError });
    await cluster.advance(2_000);
    expect(codes).toEqual(Array(4).fill('FLOTILLA_DEADLINE'));
    const failure = { attempt: 2, error: expect.stringContaining('timeout of 300 ms') };
    expect(await mail.list('failed').toArray()).toMatchObject([failure, failure]);
    expect(await mail.get('c works')).toBeUndefined();
    expect(() => mail.work(handler, { timeout: 0 })).toThrow('timeout');
  }));

test('removing the job of a hung handler frees the slot', () =>
  withClient(async (db, cluster) => {
    const mail = db.queue('mail');
    for (const id of ['a', 'b']) await mail.add(1, { id });
    const { codes, onError } = errorLog();
    mail.work(({ id }) => id === 'a' && never(), { ttl: 2_000, onError });
    await cluster.advance(200);
    await mail.remove('a');
    await cluster.advance(1_500);
    expect([codes, await keysOf(db)]).toEqual([['FLOTILLA_LEASE_LOST'], []]);
  }));

test('a running job shows its start and its worker, also after renewals', () =>
  withClient(async (db, cluster) => {
    const mail = db.queue('mail');
    await mail.add(1, { id: 'a' });
    const due = await mail.get('a');
    mail.work(never, { ttl: 2_000, onError() {} });
    await cluster.advance(5_000);
    const running = {
      state: 'running',
      startedAt: expect.closeTo(due?.at ?? 0, -2.5),
      worker: expect.any(String),
    };
    expect([await mail.get('a'), ...(await mail.list('running').toArray())]).toMatchObject([
      running,
      running,
    ]);
    expect(due).not.toHaveProperty('worker');
  }));

const circular = new Error('first');
circular.cause = new Error('second', { cause: circular });

test.each([
  [
    new TypeError('fetch failed', { cause: new Error('refused', { cause: { port: 80 } }) }),
    'TypeError: fetch failed; caused by Error: refused; caused by {"port":80}',
  ],
  [circular, 'Error: first; caused by Error: second'],
  [new Error('x'.repeat(2_000), { cause: 'why' }), `Error: ${'x'.repeat(978)}; caused by why`],
  [new Error('short', { cause: 'x'.repeat(2_000) }), `Error: short; caused by ${'x'.repeat(500)}`],
])('a stored error has its causes (%#)', (error, text) =>
  withClient(async (db, cluster) => {
    const mail = db.queue('mail');
    await mail.add(1, { id: 'a', attempts: 1 });
    await using _ = mail.work(() => Promise.reject(error), { onError() {} });
    await cluster.advance(200);
    expect((await mail.get('a'))?.error).toBe(text);
  }),
);

test('a JobError of any copy of the client fails a job or sets its pause, and no other error does', async () => {
  const copy: { JobError: typeof JobError } = await import(
    `${new URL('../../../../packages/client/src/queue/job-error.ts', import.meta.url)}?copy`
  );
  expect(copy.JobError).not.toBe(JobError);
  const errors: Record<string, unknown> = {
    final: new copy.JobError('gone', { final: true, cause: new Error('410') }),
    later: new JobError('busy', { delay: 59_999.5 }),
    other: Object.assign(new Error('no'), {
      name: 'JobError',
      final: true,
      delay: 1,
      retryAfter: 1,
      retry: 'never',
    }),
  };
  await withClient(async (db, cluster) => {
    const mail = db.queue('mail');
    for (const id of Object.keys(errors)) await mail.add(1, { id, backoff: 5_000 });
    const addedAt = (await mail.get('later'))?.at ?? 0;
    const reports: Record<string, FailedAttempt['final']> = {};
    await using _ = mail.work(({ id }) => Promise.reject(errors[id]), {
      onError: (_, job) => Object.assign(reports, { [String(job?.id)]: job?.final }),
    });
    await cluster.advance(500);
    expect(reports).toEqual({ final: true, later: false, other: false });
    expect(await Promise.all(Object.keys(errors).map((id) => mail.get(id)))).toMatchObject([
      { state: 'failed', attempt: 1, error: 'JobError: gone; caused by Error: 410' },
      { state: 'delayed', attempt: 1, at: expect.closeTo(addedAt + 60_000, -2.5) },
      { state: 'delayed', attempt: 1, at: expect.closeTo(addedAt + 5_700, -3.2) },
    ]);
  });
});

test.each([{ delay: Number.NaN }, { delay: '5' }, { delay: 1e20 }, { final: 'yes' }, { retryAfter: 5 }])(
  'a JobError refuses %o',
  (options) => expect(() => new JobError('no', options as never)).toThrow(/delay|final/),
);

test('many job errors are limited for a minute, and then printed again', () =>
  withScene(async (scene) => {
    const { db } = scene.client('app');
    using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    const mail = db.queue('mail');
    await Promise.all(Array.from({ length: 120 }, (_, order) => mail.add(order, { attempts: 1 })));
    await mail.add('late', { delay: 65_000, attempts: 1 });
    await using _ = mail.work(({ data }) => Promise.reject(new Error(`order ${data}`)));
    await scene.sleep(66_000);
    expect(warn.mock.calls.map(([message]) => message).slice(19)).toEqual([
      expect.stringContaining('further errors are omitted'),
      'a job failed in "queue/{mail}/": Error: order late',
    ]);
  }));
