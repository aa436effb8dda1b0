// @module-tag release
import type { Job } from '@flotilla/client';
import { testCluster } from '@flotilla/testkit';
import { expect, test, vi } from 'vitest';
import type { ClientCore } from '../../../../packages/client/src/core/index.ts';
import { Claim } from '../../../../packages/client/src/queue/claim.ts';
import { Turns } from '../../../../packages/client/src/queue/turns.ts';
import { errorLog, keysOf, PREFIX, type Scene, sleepIn, withScene } from './fixture.ts';

const ttl = 2_000;

test.each([1, 2, 5])('a job that kills its workers fails only itself, with %i attempts', (attempts) =>
  withScene(async (scene) => {
    const mail = scene.client('app').db.queue('mail');
    for (const id of ['a', 'b', 'c kills', 'd', 'e', 'f']) await mail.add(1, { id, attempts });
    const numbers: number[] = [];
    const start = (name: string): void => {
      const { db } = scene.client(name);
      const handler = async (job: Job<unknown>): Promise<void> => {
        await sleepIn(db, job.id === 'c kills' ? 100 : 300);
        if (job.id !== 'c kills') return;
        numbers.push(job.attempt);
        scene.process(name).crash();
        start(`${name}+`);
        await new Promise(() => {});
      };
      db.queue('mail').work(handler, { concurrency: 4, ttl, onError() {} });
    };
    start('w');
    await scene.sleep(20_000);
    expect(await keysOf(scene.client('check').db)).toEqual(['failed/c kills', 'j/c kills']);
    expect(await mail.get('c kills')).toMatchObject({ attempt: attempts });
    expect(numbers).toEqual({ 1: [1, 1, 1], 2: [1, 2, 2], 5: [1, 2, 3, 4, 5] }[attempts]);
  }),
);

test('after a single crash, the jobs run side by side again', () =>
  withScene(async (scene) => {
    const { db } = scene.client('app');
    const mail = db.queue('mail');
    for (let job = 0; job < 4; job++) await mail.add(job, { attempts: 1 });
    const options = { concurrency: 4, ttl, onError() {} };
    const hang = () => new Promise(() => {});
    scene.client('killed').db.queue('mail').work(hang, options);
    await scene.sleep(300);
    scene.process('killed').crash();
    mail.work(hang, options);
    await scene.sleep(3_500);
    expect(await mail.list('running').toArray()).toMatchObject(Array(4).fill({ attempt: 1, worker: 'app' }));
  }));

test.each([
  ['a handler that has not read its signal keeps its claim', false, [1], []],
  [
    'a handler that returns because of its signal does not complete its job',
    true,
    [1, 2],
    ['FLOTILLA_LEASE_LOST'],
  ],
])('without replies for almost the TTL, %s', (_, readsSignal, expected, errors) =>
  withScene(async (scene) => {
    const { db } = scene.client('worker');
    await db.queue('mail').add(1, { backoff: 10 });
    const { codes, onError } = errorLog();
    const attempts: number[] = [];
    const handler = async (job: Job<unknown>): Promise<void> => {
      if (attempts.push(job.attempt) > 1) return;
      await (readsSignal
        ? new Promise((resolve) => job.signal.addEventListener('abort', resolve))
        : sleepIn(db, 5_000));
    };
    db.queue('mail').work(handler, { ttl, onError });
    await scene.until(() => attempts.length > 0);
    const heal = scene.loseReplies('worker');
    await scene.sleep(1_700);
    heal();
    await scene.sleep(6_000);
    expect([attempts, codes, await keysOf(db)]).toEqual([expected, errors, []]);
  }),
);

test.each([
  { stallMs: 1_700, restMs: 3_000, concurrency: 1, hasRival: false, runs: 1, left: 0 },
  { stallMs: 2_600, restMs: 0, concurrency: 1, hasRival: false, runs: 1, left: 0 },
  { stallMs: 2_600, restMs: 3_000, concurrency: 4, hasRival: false, runs: 1, left: 0 },
  { stallMs: 4_000, restMs: 300, concurrency: 1, hasRival: true, runs: 2, left: 0 },
  // This handler is still at work when its signal aborts, and returns early.
  { stallMs: 4_000, restMs: 3_000, concurrency: 1, hasRival: true, runs: 2, left: 1 },
])('after a stall, a handler with a signal completes its job if it finishes: %o', (row) =>
  withScene(async (scene) => {
    const { db } = scene.client('worker');
    await db.queue('mail').add(1, { attempts: 2 });
    const options = { ttl, concurrency: row.concurrency, onError() {} };
    let runs = 0;
    const handler = async (job: Job<unknown>): Promise<void> => {
      const signal = AbortSignal.any([job.signal]);
      if (++runs > 1) return;
      const hang = () => new Promise(() => runs++);
      if (row.hasRival) scene.client('rival').db.queue('mail').work(hang, options);
      await sleepIn(db, 200);
      const { gate } = scene.process('worker');
      gate.pause();
      await scene.sleep(row.stallMs);
      // As after a computation, the handler continues before the overdue timers fire.
      void scene.sleep(10).then(() => gate.resume());
      for (let ms = 0; ms < row.restMs && !signal.aborted; ms += 100) await sleepIn(db, 100);
    };
    db.queue('mail').work(handler, options);
    await scene.sleep(9_000);
    const payloads = (await keysOf(db)).filter((key) => key.startsWith('j/'));
    expect([runs, payloads.length]).toEqual([row.runs, row.left]);
  }),
);

test.each(['again', 'first'])(
  'a handler that reads its signal after a stall (%s) completes its job',
  (read) =>
    withScene(async (scene) => {
      const { db } = scene.client('worker');
      await db.queue('mail').add(1, { attempts: 2 });
      const aborted: boolean[] = [];
      const handler = async (job: Job<unknown>): Promise<void> => {
        await db.get('sent', read === 'again' ? { signal: job.signal } : {});
        const { gate } = scene.process('worker');
        gate.pause();
        await scene.sleep(2_300);
        aborted.push(job.signal.aborted);
        gate.resume();
        await db.increment('sent', 1, { signal: job.signal });
      };
      db.queue('mail').work(handler, { ttl: 2_000, onError() {} });
      await scene.sleep(6_000);
      expect([aborted, (await db.get('sent'))?.text()]).toEqual([[false], '1']);
      expect((await keysOf(db)).filter((key) => key.startsWith('j/'))).toEqual([]);
    }),
);

test.each([
  ['computations add up to no long turn', 600, [0, 1, 2, 3]],
  ['short handlers share a turn', 1, [0, 0, 0, 0]],
])('%s', async (_, handlerMs, expected) => {
  let [nowMs, turn] = [0, 0];
  const pending: (() => void)[] = [];
  const ports = {
    clock: { monoMs: () => nowMs },
    timers: { soon: (call: () => void) => pending.push(call) },
  };
  const turns = new Turns({ ports } as unknown as ClientCore);
  const started: number[] = [];
  const handle = (): void => {
    started.push(turn);
    nowMs += handlerMs;
  };
  for (const _ of expected) void turns.next().then(handle);
  // Node runs the microtasks after each callback of a turn.
  for (; pending.length > 0; turn++) for (const call of pending.splice(0)) await Promise.resolve(call());
  expect(started).toEqual(expected);
});

test('idle workers with free slots take turns', () =>
  withScene(async (scene) => {
    const takers: string[] = [];
    for (const name of ['a', 'b', 'c', 'd'])
      scene
        .client(name)
        .db.queue('mail')
        .work(() => takers.push(name), { concurrency: 8 });
    const mail = scene.client('app').db.queue('mail');
    // All four must wait for the lock before the first job.
    await scene.sleep(1_000);
    for (let job = 0; job < 8; job++) await scene.sleep(250).then(() => mail.add(job));
    await scene.sleep(250);
    expect(takers.sort().join('')).toBe('aabbccdd');
  }));

test('a lost race for the next job neither fails nor repeats a completion', () =>
  withScene(async (scene) => {
    const { db } = scene.client('app');
    const mail = db.queue('mail');
    for (const id of ['a', 'b', 'c']) await mail.add(1, { id });
    const { codes, onError } = errorLog();
    const runs: string[] = [];
    mail.work(({ id }) => runs.push(id) === 1 && mail.remove('b'), { onError });
    await scene.sleep(500);
    expect([runs, codes, await keysOf(db)]).toEqual([['a', 'c'], [], []]);
  }));

test('a handler starts only after the job before it has been committed', () =>
  withScene(async (scene) => {
    const { db } = scene.client('app');
    const mail = db.queue('mail');
    for (const id of ['a', 'b']) await mail.add(1, { id });
    const { delete: remove } = Claim.prototype;
    using _ = vi.spyOn(Claim.prototype, 'delete').mockImplementationOnce(function (this: Claim, ...args) {
      return scene.sleep(200).then(() => remove.apply(this, args));
    });
    const seen: unknown[] = [];
    mail.work(async ({ id }) => id === 'b' && seen.push(await mail.get('a')));
    await scene.sleep(1_000);
    expect(seen).toEqual([undefined]);
  }));

test.each([1, 16])(
  'a backlog takes little more than one commit per job and slot, with %i slots',
  (concurrency) =>
    withScene(async (scene) => {
      const { db } = scene.client('app');
      const rounds = 64;
      await db.transaction(async (tx) => {
        for (let job = 0; job < rounds * concurrency; job++) db.queue('mail').in(tx).add(job);
      });
      let startMs = scene.nowMs;
      const commit = (_: unknown, slot: number) =>
        db.atomic({ writes: [{ type: 'put', key: `${PREFIX}probe/${slot}`, value: '' }] });
      for (let round = 0; round < rounds; round++)
        await Promise.all(Array.from({ length: concurrency }, commit));
      const commitsMs = scene.nowMs - startMs;
      startMs = scene.nowMs;
      let left = rounds * concurrency;
      const { promise, resolve } = Promise.withResolvers<void>();
      await using _ = db.queue('mail').work(() => --left === 0 && resolve(), { concurrency });
      await promise;
      expect((scene.nowMs - startMs) / commitsMs).toBeLessThan(1.2);
    }),
);

test('jobs whose completions exceed the size of one transaction are completed', () =>
  withScene(async (scene) => {
    const { db } = scene.client('app');
    const mail = db.queue('mail');
    const concurrency = 400;
    await db.transaction(async (tx) => {
      for (let job = 0; job < concurrency; job++) mail.in(tx).add(job, { attempts: 2, backoff: 0 });
    });
    const { promise, resolve } = Promise.withResolvers<void>();
    let waiting = 0;
    const handler = ({ attempt }: Job<unknown>): Promise<void> => {
      // A completion checks the timer, which holds this error in 6,000 bytes.
      if (attempt === 1) throw new Error('\0'.repeat(1_000));
      if (++waiting === concurrency) resolve();
      return promise;
    };
    const worker = mail.work(handler, { concurrency, onError() {} });
    await promise;
    await worker.close();
    expect(await keysOf(db)).toHaveLength(0);
  }));

test('a full disk that refuses the next claim loses no job, and repeats at most the running one', async () => {
  using cluster = testCluster({ stores: 1, groups: 1, shards: 1 });
  await cluster.run(async () => {
    const db = cluster.client();
    const mail = db.queue('mail');
    await db.transaction(async (tx) => {
      for (let job = 0; job < 200; job++) mail.in(tx).add(job);
    });
    const runs: unknown[] = [];
    const handler = ({ data }: Job<unknown>) => cluster.advance(40).then(() => runs.push(data));
    await using _ = mail.work(handler, { ttl, onError() {} });
    await cluster.advance(300);
    cluster.freeSpace('s1', 20_000_000);
    await cluster.advance(30_000);
    expect(runs.length).toBeLessThan(200);
    cluster.recover();
    await cluster.advance(25_000);
    expect([new Set(runs).size, await keysOf(db)]).toEqual([200, []]);
    expect(runs.length).toBeLessThanOrEqual(201);
  });
});

/** Leaves a job whose claim has expired twice. */
async function crashTwice(scene: Scene, id: string): Promise<void> {
  await scene.client('producer').db.queue('mail').add(1, { id });
  for (const name of ['first', 'second']) {
    let hasStarted = false;
    const handler = (): Promise<never> => {
      hasStarted = true;
      return new Promise(() => {});
    };
    scene
      .client(name)
      .db.queue('mail')
      .work(handler, { ttl, onError() {} });
    await scene.until(() => hasStarted);
    scene.process(name).crash();
  }
}

test.each([
  ['a handler that never ends delays a job that must run alone only for the TTL', 'other', undefined, 3],
  ['a job that runs alone and never ends pauses its worker only for the TTL', 'suspect', undefined, 3],
  ['with a timeout, a job that must run alone waits for the end of the others', 'other', 60_000, 1],
  ['with a timeout, a job runs alone until it ends', 'suspect', 60_000, 2],
])('%s', (_, hanging, timeout, count) =>
  withScene(async (scene) => {
    await crashTwice(scene, 'suspect');
    const queue = scene.client('app').db.queue('mail');
    await queue.add(1, { id: 'other' });
    await queue.add(1, { id: 'later', delay: 3_000 });
    const started: string[] = [];
    const handler = ({ id }: Job<unknown>) => started.push(id) > 0 && id === hanging && new Promise(() => {});
    queue.work(handler, { concurrency: 4, ttl, timeout, onError() {} });
    await scene.sleep(10_000);
    expect(started).toEqual(['other', 'suspect', 'later'].slice(0, count));
  }),
);

test.each([
  ['is repeated without counting', 1, 2, []],
  ['counts if the job ran alone', Number.POSITIVE_INFINITY, 2, ['failed/a', 'j/a']],
  ['counts if the event loop did not stall', 0, 1, ['failed/a', 'j/a']],
])('an attempt that fails in a worker with several slots %s', (_, stalls, runs, keys) =>
  withScene(async (scene) => {
    const { db } = scene.client('worker');
    await db.queue('mail').add(1, { id: 'a', attempts: 1 });
    const attempts: number[] = [];
    const handler = async ({ attempt }: Job<unknown>): Promise<void> => {
      if (attempts.push(attempt) > stalls) return stalls === 0 ? Promise.reject(new Error('own')) : undefined;
      const { gate } = scene.process('worker');
      gate.pause();
      void scene.sleep(6_000).then(() => gate.resume());
      await sleepIn(db, 10);
      throw new Error('a call has timed out');
    };
    db.queue('mail').work(handler, { concurrency: 4, onError() {} });
    await scene.sleep(30_000);
    expect([attempts, await keysOf(db)]).toEqual([Array(runs).fill(1), keys]);
  }),
);

test('jobs that run alone are reported, and take turns with the others', () =>
  withScene(async (scene) => {
    const mail = scene.client('app').db.queue('mail');
    for (const id of ['a', 'b', 'c']) await mail.add(1, { id });
    const options = { concurrency: 8, ttl, timeout: 60_000 };
    for (const name of ['first', 'second']) {
      let started = 0;
      const hang = () => new Promise(() => started++);
      scene.client(name).db.queue('mail').work(hang, options);
      await scene.until(() => started === 3);
      scene.process(name).crash();
    }
    await scene.sleep(3_000);
    const runs: string[] = [];
    const { codes, onError } = errorLog();
    mail.work(({ id }) => runs.push(id) && scene.sleep(1_000), { ...options, onError });
    await scene.until(() => runs.length > 0);
    await mail.add(1, { id: 'new' });
    await scene.sleep(6_000);
    expect([runs.length, runs[1]]).toEqual([4, 'new']);
    expect(codes).toEqual(Array(3).fill(expect.stringContaining('runs alone')));
  }));
