import { channel } from 'node:diagnostics_channel';
import {
  ConflictError,
  type Db,
  type Job,
  OPERATION_CHANNEL,
  type OperationMessage,
  type Queue,
  type QueueWorker,
} from '@flotilla/client';
import { type TestCluster, testCluster } from '@flotilla/testkit';
import { describe, expect, test, vi } from 'vitest';
import { KeySpace } from '../../../../packages/client/src/key-space.ts';
import { clusterNow } from '../../../../packages/client/src/queue/time.ts';
import type { TransactionBuffer } from '../../../../packages/client/src/transactions/buffer.ts';
import { tokenOf } from '../../../../packages/testkit/src/progress/api-cluster.ts';
import { memoryStore } from '../../../support/store/memory-backup-store.ts';
import { codeOf, errorLog, keysOf, PREFIX, sleepIn, withScene } from './fixture.ts';

const ttl = 2_000;

async function textOf(db: Db, key: string): Promise<string | undefined> {
  return (await db.get(key))?.text();
}

test('a job that kills its workers ends as failed', () =>
  withScene(async (scene) => {
    const mail = scene.client('app').db.queue('mail');
    await mail.add(1, { id: 'a', attempts: 2 });
    let runs = 0;
    for (const name of ['w1', 'w2', 'w3', 'w4']) {
      const handler = (): Promise<never> => {
        runs++;
        scene.process(name).crash();
        return new Promise(() => {});
      };
      scene
        .client(name)
        .db.queue('mail')
        .work(handler, { ttl, onError() {} });
    }
    await scene.sleep(12_000);
    expect(runs).toBe(2);
    expect(await mail.get('a')).toMatchObject({
      state: 'failed',
      attempt: 2,
      error: expect.stringContaining('its worker died'),
    });
  }));

describe.each(['completes', 'returns'])('an attempt that %s after its claim has expired', (end) => {
  const never = () => new Promise(() => {});
  const failed = (mail: Queue<unknown>) => mail.work(() => Promise.reject('no'), { onError() {} });
  const newer = async (db: Db) => {
    const [timer] = await db.keys({ prefix: `${PREFIX}t/` }).toArray();
    await db.put(String(timer?.key), '{"v":2}');
  };
  const waiting = ['j/a', 't/TIME/a', 'w/a'];
  type Step = (mail: Queue<unknown>, db: Db) => unknown;
  const cases: [string, number, Step, Step, string | undefined, string[]][] = [
    [
      'completes a job that another worker runs',
      2,
      (mail) => mail.work(never, { ttl, onError() {} }),
      () => {},
      'late',
      [],
    ],
    ['completes a job that waits for its next attempt', 3, failed, () => {}, 'late', []],
    ['completes a failed job', 1, failed, () => {}, 'late', []],
    ['completes a retried job', 1, failed, (mail) => mail.retry('a'), 'late', []],
    [
      'leaves a completed job',
      2,
      (mail) => mail.work((job) => job.complete(async (tx) => tx.append('effects', 'other'))),
      () => {},
      'other',
      [],
    ],
    ['leaves a removed job', 2, () => {}, (mail) => mail.remove('a'), undefined, []],
    [
      'leaves a replaced job',
      2,
      () => {},
      (mail) => mail.add(1, { id: 'a', ifExists: 'replace', attempts: 2, backoff: 60_000, delay: 60_000 }),
      undefined,
      waiting,
    ],
    ['leaves a job with a newer layout', 2, () => {}, (_, db) => newer(db), undefined, waiting],
  ];
  test.each(cases)('%s', (_, attempts, work, change, effects, keys) =>
    withScene(async (scene) => {
      const { db } = scene.client('app');
      const mail = db.queue('mail');
      await mail.add(1, { id: 'a', attempts, backoff: 60_000 });
      const own = scene.client('frozen').db;
      const handler = async (job: Job<unknown>): Promise<void> => {
        await sleepIn(own, 400);
        if (end === 'completes') await job.complete(async (tx) => tx.append('effects', 'late'));
      };
      const worker = own.queue('mail').work(handler, { ttl, onError() {} });
      await scene.sleep(200);
      const closed = worker.close();
      scene.process('frozen').gate.pause();
      const other = work(mail, db) as QueueWorker | undefined;
      await scene.sleep(3_500);
      void other?.close();
      await change(mail, db);
      scene.process('frozen').gate.resume();
      await closed;
      const expected = end === 'returns' && effects === 'late' ? undefined : effects;
      expect([await textOf(db, 'effects'), await keysOf(db)]).toEqual([expected, keys]);
    }),
  );
});

test('a completion follows a job that moves during its commit, and starts before the next job', () =>
  withScene(async (scene) => {
    const { db } = scene.client('app');
    const mail = db.queue('mail');
    for (const id of ['a', 'b']) await mail.add(1, { id });
    const move = async (at: number): Promise<void> => {
      await db.deleteRange({ from: `${PREFIX}t/`, to: `${PREFIX}t0` });
      await db.put(`${PREFIX}t/${at}/a`, '{"v":1,"token":"other","attempt":2}');
      await db.put(`${PREFIX}w/a`, JSON.stringify({ v: 1, at }));
      await mail.retry('b');
    };
    const events: string[] = [];
    const handler = async (job: Job<unknown>): Promise<void> => {
      events.push(job.id);
      if (job.id === 'b') return;
      await move(1e14);
      // The renewal fails meanwhile.
      await scene.sleep(800);
      let runs = 0;
      await job.complete(async (tx) => {
        // The commit waits for this step, and so follows the read of the job's state.
        if (++runs === 2) (tx as TransactionBuffer).require(scene.sleep(50).then(() => move(2e14)));
        tx.increment('sent');
      });
      events.push(`completed in run ${runs}`);
    };
    mail.work(handler, { ttl, onError() {} });
    await scene.sleep(3_000);
    expect([events, await textOf(db, 'sent'), await keysOf(db)]).toEqual([
      ['a', 'completed in run 3', 'b'],
      '1',
      [],
    ]);
  }));

test('a job with two timers commits its effect once', () =>
  withScene(async (scene) => {
    const { db } = scene.client('app');
    await db.queue('mail').add(1, { id: 'a' });
    const saved = await db.scan({ from: `${PREFIX}t/`, to: `${PREFIX}x` }).toArray();
    const { codes, onError } = errorLog();
    const start = (ms: number): void => {
      const handler = (job: Job<unknown>) =>
        scene.sleep(ms).then(() => job.complete(async (tx) => tx.increment('sent')));
      db.queue('mail').work(handler, { onError });
    };
    start(1_000);
    await scene.sleep(200);
    // A restore of the prefix can reset the timer and the pointer before it deletes the newer timer.
    await db.delete(`${PREFIX}r/a`);
    await db.putMany(saved.map(({ key, value }) => [key, value]));
    start(0);
    await scene.sleep(1_500);
    expect([await textOf(db, 'sent'), codes]).toEqual(['1', ['FLOTILLA_LEASE_LOST']]);
  }));

test('a completion can add a job with its ID that is due at the very time of the claimed timer', () =>
  withScene(async (scene) => {
    const { db, core } = scene.client('app');
    const mail = db.queue('mail');
    await mail.add(0, { id: 'a' });
    const timers: (string | undefined)[] = [];
    const noteTimer = async () => timers.push((await db.keys({ prefix: `${PREFIX}t/` }).toArray())[0]?.key);
    mail.work(async (job) => {
      await noteTimer();
      await job.complete(async (tx) => {
        const now = await clusterNow({ core, keys: KeySpace.root });
        mail.in(tx).add(1, { id: 'a', delay: Number(/\d{15}/.exec(String(timers[0]))) - now });
        await scene.sleep(1);
      });
      await noteTimer();
    });
    await scene.sleep(300);
    expect(timers).toEqual([expect.any(String), timers[0]]);
  }));

describe('a reply that is lost for longer than the timeout of the client', () => {
  test.each(['claim', 'renewal', 'completion', 'failure'])('costs no attempt if it is that of a %s', (step) =>
    withScene(async (scene) => {
      const { db } = scene.client('app');
      const own = scene.clientWith('worker', 500);
      const unknown: string[] = [];
      const onCall = (message: unknown): void => {
        const { error } = message as OperationMessage;
        if ((error as { outcome?: string } | undefined)?.outcome === 'unknown') unknown.push(codeOf(error));
      };
      const lose = (): void => void scene.sleep(1_200).then(scene.loseReplies('worker'));
      await own.put('connected', '');
      await db.queue('mail').add(1, { id: 'a', attempts: 1 });
      channel(OPERATION_CHANNEL).subscribe(onCall);
      const runs: number[] = [];
      const handler = async (job: Job<unknown>): Promise<void> => {
        runs.push(job.attempt);
        if (step === 'renewal')
          await scene
            .sleep(2_900)
            .then(lose)
            .then(() => scene.sleep(8_000));
        if (step === 'completion' || step === 'failure') lose();
        if (step === 'failure') throw new Error('refused');
        job.signal.throwIfAborted();
        await job.complete(async (tx) => tx.increment('sent'));
      };
      // The worker draws the token of its claim just before it sends the request.
      const { core } = scene.process('worker');
      const requestId = core.requestId.bind(core);
      if (step === 'claim')
        core.requestId = () => {
          core.requestId = requestId;
          lose();
          return requestId();
        };
      own.queue('mail').work(handler, { ttl: 9_000, onError() {} });
      await scene.sleep(12_000);
      channel(OPERATION_CHANNEL).unsubscribe(onCall);
      expect(unknown).not.toEqual([]);
      expect(runs).toEqual([1]);
      expect(await textOf(db, 'sent')).toBe(step === 'failure' ? undefined : '1');
      expect((await db.queue('mail').get('a'))?.error).toBe(
        step === 'failure' ? 'Error: refused' : undefined,
      );
    }),
  );
});

test('a backup that was taken in mid-run restores jobs and effects of one instant', async () => {
  const files = memoryStore();
  const ids = Array.from({ length: 12 }, (_, number) => `job ${10 + number}`);
  const run = async (cluster: TestCluster, db: Db): Promise<void> => {
    const handler = async (job: Job<unknown>): Promise<void> => {
      await cluster.advance(300);
      await job.complete(async (tx) => tx.increment(`sent/${job.id}`));
    };
    await using _ = db.queue('mail').work(handler, { concurrency: 2, ttl });
    await cluster.advance(6_000);
    const sent = await db.namespace('sent/').scan().toArray();
    expect(sent.map((record) => [record.key, record.text()])).toEqual(ids.map((id) => [id, '1']));
    expect(await keysOf(db)).toEqual([]);
  };
  using source = testCluster({ stores: 1, shards: 4 });
  const { id } = await source.run(async () => {
    const db = source.client();
    for (const id of ids) await db.queue('mail').add(1, { id });
    const backup = source.advance(800).then(() => db.admin.backup({ to: files }));
    await run(source, db);
    return await backup;
  });
  using target = testCluster({ stores: 1, shards: 4, seed: 2 });
  await target.run(async () => {
    const db = target.client();
    await db.admin.restore({ from: files, id });
    expect(await db.count({ prefix: `${PREFIX}j/` })).toSatisfy(
      (left: number) => left > 0 && left < ids.length,
    );
    await run(target, db);
  });
});

test('clocks that are an hour off change no delay', () =>
  withScene(async (scene) => {
    const [slow, fast] = ['slow', 'fast'].map((name) => scene.client(name).db) as [Db, Db];
    scene.process('slow').clock.stepWall(-3_600_000);
    scene.process('fast').clock.stepWall(3_600_000);
    const startMs = scene.nowMs;
    const waited: number[] = [];
    for (const [name, producer, consumer] of [
      ['one', slow, fast],
      ['two', fast, slow],
    ] as const) {
      await producer.queue(name).add(1, { delay: 2_000 });
      consumer.queue(name).work(() => waited.push(scene.nowMs - startMs));
    }
    await scene.sleep(2_500);
    expect(waited).toEqual([expect.closeTo(2_040, -2), expect.closeTo(2_040, -2)]);
  }));

test('a producer whose session has expired adds a job with the right time', async () => {
  using cluster = testCluster({ stores: 1, groups: 1, shards: 1, clockDrift: false });
  const mail = cluster.client().queue('mail');
  await cluster.run(() => mail.add(1));
  await cluster.advance(1_000_000);
  const job = await cluster.run(async () => mail.get(await mail.add(2)));
  const later = await cluster.run(() => cluster.client().queue('mail').stats());
  expect(later.due).toBe(2);
  expect(Math.abs((job?.at ?? 0) - cluster.now())).toBeLessThan(2_000);
});

test('a user needs only the prefix of the queue, and its revocation stops the worker', () =>
  withScene(async (scene) => {
    const setup = scene.client('setup').db.admin.auth;
    await setup.addRole('mail', { read: [PREFIX], write: [PREFIX] });
    await setup.addUser('root', { roles: ['admin'], tokens: [tokenOf('root')] });
    await setup.addUser('app', { roles: ['mail'], tokens: [tokenOf('app')] });
    const { auth } = scene.client('root', 'root').db.admin;
    await auth.enable();
    const mail = scene.client('app', 'app').db.queue('mail');
    const { codes, onError } = errorLog();
    const signals: AbortSignal[] = [];
    const handler = (job: Job<unknown>) =>
      job.data === 'hangs' && new Promise(() => signals.push(job.signal));
    const worker = mail.work(handler, { concurrency: 2, onError });
    await scene.sleep(500);
    for (const data of ['ends', 'hangs']) await mail.add(data, { id: data });
    await scene.sleep(200);
    expect([await mail.stats(), codes]).toMatchObject([{ due: 0, running: 1 }, []]);
    expect(await mail.list('incomplete').toArray()).toEqual([]);
    using print = vi.spyOn(console, 'error').mockImplementation(() => {});
    await auth.revokeUser('app', { roles: ['mail'] });
    expect(await worker.done.catch(codeOf)).toBe('FLOTILLA_PERMISSION_DENIED');
    expect([codes, signals[0]?.aborted]).toEqual([['FLOTILLA_PERMISSION_DENIED'], true]);
    expect(print.mock.calls).toEqual([[expect.stringMatching(/FLOTILLA_QUEUE_STOPPED.*has stopped/)]]);
  }));

test('a worker outlasts a full disk, during which remove works', async () => {
  using cluster = testCluster({ stores: 1, groups: 1, shards: 1 });
  await cluster.run(async () => {
    const mail = cluster.client({ timeout: 1_000 }).queue('mail');
    for (const id of ['a', 'b']) await mail.add(1, { id });
    cluster.freeSpace('s1', 20_000_000);
    await cluster.advance(6_000);
    const { codes, onError } = errorLog();
    const seen: string[] = [];
    await using _ = mail.work((job) => seen.push(job.id), { onError });
    await cluster.advance(3_000);
    expect([seen, codes.length > 0, await mail.remove('a')]).toEqual([[], true, true]);
    cluster.recover();
    await cluster.advance(10_000);
    expect(seen).toEqual(['b']);
  });
});

test('new jobs wait for a frozen holder of the idle lock only until the lock expires', () =>
  withScene(async (scene) => {
    scene
      .client('frozen')
      .db.queue('mail')
      .work(() => {});
    await scene.sleep(300);
    const mail = scene.client('app').db.queue('mail');
    mail.work(() => {});
    await scene.sleep(300);
    scene.process('frozen').gate.pause();
    const id = await mail.add(1);
    await scene.until(async () => (await mail.get(id)) === undefined, 3_500);
  }));

test.each([
  ['busy', 400, 0],
  ['idle', 40, 100],
])('16 %s workers lose fewer than 0.5 claims per job', (_, jobs, pauseMs) =>
  withScene(async (scene) => {
    const { db } = scene.client('app');
    let lost = 0;
    let done = 0;
    const onCall = (message: unknown): void => {
      if ((message as OperationMessage).error instanceof ConflictError) lost++;
    };
    channel(OPERATION_CHANNEL).subscribe(onCall);
    if (pauseMs === 0) await Promise.all(Array.from({ length: jobs }, () => db.queue('mail').add(1)));
    for (let number = 0; number < 16; number++)
      scene
        .client(`w${number}`)
        .db.queue('mail')
        .work(() => scene.sleep(5).then(() => done++));
    for (let added = 0; pauseMs > 0 && added < jobs; added++)
      await scene.sleep(pauseMs).then(() => db.queue('mail').add(1));
    await scene.until(() => done === jobs, 3_000);
    channel(OPERATION_CHANNEL).unsubscribe(onCall);

    expect(lost / jobs).toBeLessThan(0.5);
  }),
);
