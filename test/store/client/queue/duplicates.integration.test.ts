import type { Db, QueueTx } from '@flotilla/client';
import type { TestCluster } from '@flotilla/testkit';
import { expect, test } from 'vitest';
import { withClient } from '../fixture.ts';
import { codeOf, errorLog, keysOf, PREFIX } from './fixture.ts';

const WHOLE_JOB = ['j/a', 't/TIME/a', 'w/a'];

async function addWithout(db: Db, kind: string): Promise<void> {
  await db.queue('mail').add('old', { id: 'a' });
  await db.deleteRange({ prefix: PREFIX + kind });
}

/** Each leaves the job `a` in one state. */
const states: Record<string, (db: Db, cluster: TestCluster) => Promise<unknown>> = {
  due: (db) => db.queue('mail').add('old', { id: 'a' }),
  delayed: (db) => db.queue('mail').add('old', { id: 'a', delay: 60_000 }),
  async running(db, cluster) {
    await db.queue('mail').add('old', { id: 'a' });
    db.queue('mail').work(() => new Promise(() => {}), { onError() {} });
    await cluster.advance(200);
  },
  async failed(db, cluster) {
    await db.queue('mail').add('old', { id: 'a', attempts: 1 });
    await using _ = db.queue('mail').work(() => Promise.reject('no'), { onError() {} });
    await cluster.advance(200);
  },
  'without its timer': (db) => addWithout(db, 't/'),
  'without its payload': (db) => addWithout(db, 'j/'),
};

async function recordsOf(db: Db): Promise<unknown[]> {
  const records = await db.namespace(PREFIX).scan().toArray();
  return records.filter(({ key }) => !key.startsWith('flotilla/')).map(({ key, version }) => [key, version]);
}

/** Changes the queue in a transaction that also counts an order. */
function order(db: Db, change: (mail: QueueTx<unknown>) => unknown): Promise<void> {
  return db.transaction(async (tx) => {
    tx.increment('orders');
    change(db.queue('mail').in(tx));
  });
}

test.each(Object.entries(states))('keep leaves a job that is %s, and replace starts it anew', (_, prepare) =>
  withClient(async (root, cluster) => {
    const db = root.namespace('shop/');
    await prepare(db, cluster);
    const before = await recordsOf(db);
    await order(db, (mail) => mail.add('new', { id: 'a', ifExists: 'keep' }));
    expect(await recordsOf(db)).toEqual(before);
    await order(db, (mail) => mail.add('new', { id: 'a', ifExists: 'replace', delay: 5_000, attempts: 2 }));
    const job = { state: 'delayed', data: 'new', attempt: 0, attempts: 2, error: undefined };
    expect(await db.queue('mail').get('a')).toMatchObject(job);
    expect([await keysOf(db), (await db.get('orders'))?.text()]).toEqual([WHOLE_JOB, '2']);
  }),
);

test.each(Object.entries(states))('a transaction removes a job that is %s, if it commits', (_, prepare) =>
  withClient(async (db, cluster) => {
    await prepare(db, cluster);
    const before = await recordsOf(db);
    const rolledBack = db.begin();
    db.queue('mail').in(rolledBack).remove('a');
    await rolledBack.rollback();
    expect(await recordsOf(db)).toEqual(before);
    const tx = db.begin();
    db.queue('mail').in(tx).remove('a');
    await tx.commit();
    expect(await keysOf(db)).toEqual([]);
  }),
);

test('a job whose timer has a newer layout can be kept, but not replaced or removed', () =>
  withClient(async (db) => {
    await db.queue('mail').add('old', { id: 'a' });
    const [timer] = await db.keys({ prefix: `${PREFIX}t/` }).toArray();
    await db.put(timer?.key ?? '', '{"v":2}');
    const before = await recordsOf(db);
    await order(db, (mail) => mail.add('new', { id: 'a', ifExists: 'keep' }));
    await expect(order(db, (mail) => mail.add('new', { id: 'a', ifExists: 'replace' }))).rejects.toThrow(
      `"${timer?.key}" has version 2`,
    );
    expect(await order(db, (mail) => mail.remove('a')).catch(codeOf)).toBe('FLOTILLA_UNSUPPORTED');
    expect([await recordsOf(db), (await db.get('orders'))?.text()]).toEqual([before, '1']);
  }));

const CALLS = ['add', 'keep', 'replace', 'remove'] as const;

test.each([true, false])('any three calls with one ID act in their order (a job exists: %s)', (exists) =>
  withClient(async (db) => {
    const mail = db.queue('mail');
    for (const calls of CALLS.flatMap((a) => CALLS.flatMap((b) => CALLS.map((c) => [a, b, c])))) {
      await (exists ? mail.add('old', { id: 'a', ifExists: 'replace' }) : mail.remove('a'));
      const initial = exists ? 'old' : undefined;
      let expected: unknown = initial;
      let isRefused = false;
      for (const [at, call] of calls.entries()) {
        isRefused ||= call === 'add' && expected !== undefined;
        expected = call === 'remove' ? undefined : call === 'keep' ? (expected ?? at) : at;
      }
      const result = db.transaction(async (tx) => {
        for (const [at, call] of calls.entries())
          if (call === 'remove') mail.in(tx).remove('a');
          else mail.in(tx).add(at, { id: 'a', delay: at, ifExists: call === 'add' ? undefined : call });
      });
      if (isRefused) expected = initial;
      expect(
        [await result.catch(codeOf), (await mail.get('a'))?.data, await keysOf(db)],
        calls.join(),
      ).toEqual([
        isRefused ? 'FLOTILLA_CONFLICT' : undefined,
        expected,
        expected === undefined ? [] : WHOLE_JOB,
      ]);
    }
  }),
);

test('a transaction can remove the job with a random ID that it has added', () =>
  withClient(async (db) => {
    await order(db, (mail) => mail.remove(mail.add(1)));
    expect(await keysOf(db)).toEqual([]);
  }));

test.each(['keep', 'replace'] as const)(
  'racing transactions with %s all commit, and leave one job',
  (ifExists) =>
    withClient(async (db) => {
      await Promise.all(
        Array.from({ length: 20 }, (_, at) =>
          order(db, (mail) => mail.add(at, { id: 'a', delay: at, ifExists })),
        ),
      );
      expect([await keysOf(db), (await db.get('orders'))?.text()]).toEqual([WHOLE_JOB, '20']);
    }),
);

test.each(['completes', 'throws'])('the new data runs although the replaced attempt %s', (end) =>
  withClient(async (db, cluster) => {
    const mail = db.queue<string>('mail');
    await mail.add('old', { id: 'a', attempts: 1 });
    await using _ = mail.work(
      async (job) => {
        await cluster.advance(500);
        if (job.data === 'old' && end === 'throws') throw new Error('late');
        await job.complete(async (tx) => tx.append('effects', job.data));
      },
      { onError() {} },
    );
    await cluster.advance(200);
    await mail.add('new', { id: 'a', ifExists: 'replace' });
    await cluster.advance(2_000);
    expect([(await db.get('effects'))?.text(), await keysOf(db)]).toEqual(['new', []]);
  }),
);

test.each(['keep', 'replace', 'remove'] as const)('in complete, %s sees the current job as gone', (call) =>
  withClient(async (db, cluster) => {
    const mail = db.queue<string>('mail');
    await mail.add('old', { id: 'a' });
    await mail.add('other', { id: 'b', delay: 60_000 });
    const { codes, onError } = errorLog();
    await using _ = mail.work(
      (job) =>
        job.complete(async (tx) => {
          if (call === 'remove') mail.in(tx).remove('a');
          else mail.in(tx).add('new', { id: 'a', ifExists: call, delay: 60_000 });
          mail.in(tx).remove('b');
        }),
      { onError },
    );
    await cluster.advance(500);
    expect([codes, (await mail.get('a'))?.data, await keysOf(db)]).toEqual(
      call === 'remove' ? [[], undefined, []] : [[], 'new', WHOLE_JOB],
    );
  }),
);
