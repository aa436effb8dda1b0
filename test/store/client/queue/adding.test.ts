import { type Db, InvalidArgumentError } from '@flotilla/client';
import { expect, test } from 'vitest';
import { withClient } from '../fixture.ts';
import { codeOf, doubled, keysOf } from './fixture.ts';

test('a job exists exactly if its transaction commits', () =>
  withClient(async (db) => {
    const mail = db.queue('mail');
    const aborted = db.transaction(async (tx) => {
      mail.in(tx).add('lost', { id: 'a' });
      throw new Error('no stock');
    });
    await expect(aborted).rejects.toThrow('no stock');
    const rolledBack = db.begin();
    mail.in(rolledBack).add('lost');
    await rolledBack.rollback();
    expect(await keysOf(db)).toEqual([]);

    const tx = db.begin();
    mail.in(tx).add('kept', { id: 'a' });
    await tx.commit();
    expect(await keysOf(db)).toEqual(['j/a', 't/TIME/a', 'w/a']);
  }));

test('an ID that is in the queue is refused, also within one transaction', () =>
  withClient(async (db) => {
    const mail = db.queue('mail');
    await mail.add(1, { id: 'a' });
    await expect(mail.add(2, { id: 'a' })).rejects.toThrow('the job "a" is already in "queue/{mail}/"');
    const twice = db.transaction(async (tx) => {
      mail.in(tx).add(1, { id: 'b' });
      mail.in(tx).add(2, { id: 'b', delay: 5 });
    });
    expect(await twice.catch(codeOf)).toBe('FLOTILLA_CONFLICT');
    const racing = await Promise.allSettled([mail.add(1, { id: 'c' }), mail.add(2, { id: 'c', delay: 5 })]);
    expect(racing.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
    expect((await mail.list('due').toArray()).length + (await mail.stats()).delayed).toBe(2);
    expect((await mail.get('a'))?.data).toBe(1);
  }));

test('transactions that derive the ID from a counter are repeated, and each adds one job', () =>
  withClient(async (db) => {
    const mail = db.queue('mail');
    let runs = 0;
    const order = () =>
      db.transaction(async (tx) => {
        runs++;
        const number = Number((await tx.get('orders'))?.text() ?? 0) + 1;
        tx.put('orders', String(number));
        mail.in(tx).add(number);
        return mail.in(tx).add(number, { id: `order-${number}` });
      });
    expect((await Promise.all([order(), order(), order()])).sort()).toEqual([
      'order-1',
      'order-2',
      'order-3',
    ]);
    expect(runs).toBeGreaterThan(3);
    expect((await mail.stats()).due).toBe(6);
  }));

test('the repeat of a request with applyOnce adds no job', () =>
  withClient(async (db) => {
    const once = () =>
      db.transaction(async (tx) => db.queue('mail').in(tx).add(1, { id: 'a' }), {
        applyOnce: true,
        requestId: 'r',
      });
    expect([(await once()).repeated, (await once()).repeated]).toEqual([false, true]);
  }));

const misuses: [string, (db: Db) => unknown][] = [
  ['1 to 128 bytes, not 0', (db) => db.queue('')],
  ['1 to 128 bytes, not 129', (db) => db.queue('n'.repeat(129))],
  ['braces', (db) => db.queue('mail}/j/{')],
  ['control characters', (db) => db.queue('a\nb')],
  ['must be a string', (db) => db.queue(7 as never)],
  ['schema is undefined', (db) => db.queue('mail', { schema: undefined } as never)],
  ['use queue(name, { schema })', (db) => db.queue('mail', doubled as never)],
  ['including its namespace', (db) => db.namespace('n'.repeat(1_000)).queue('mail')],
  [
    'including its namespace',
    (db) =>
      db
        .namespace('n'.repeat(900))
        .queue('mail')
        .add(1, { id: 'i'.repeat(94) }),
  ],
  ['1 to 256 bytes, not 0', (db) => db.queue('mail').add(1, { id: '' })],
  ['1 to 256 bytes, not 257', (db) => db.queue('mail').add(1, { id: 'i'.repeat(257) })],
  ['lone surrogate', (db) => db.queue('mail').remove('\ud800')],
  ['delay must be a whole number', (db) => db.queue('mail').add(1, { delay: -1 })],
  ['delay must be at most', (db) => db.queue('mail').add(1, { delay: Number.MAX_SAFE_INTEGER })],
  ['attempts must be a whole number', (db) => db.queue('mail').add(1, { attempts: 0 })],
  ['backoff must be a whole number', (db) => db.queue('mail').add(1, { backoff: {} as never })],
  ['use "id"', (db) => db.queue('mail').add(1, { jobId: 'a' } as never)],
  [
    "ifExists must be 'keep' or 'replace'",
    (db) => db.queue('mail').add(1, { id: 'a', ifExists: true as never }),
  ],
  ['ifExists needs the ID', (db) => db.queue('mail').add(1, { ifExists: 'keep' })],
  ['did you mean "ifExists"', (db) => db.queue('mail').add(1, { id: 'a', ifExist: 'keep' } as never)],
  ['1 to 256 bytes, not 0', (db) => db.queue('mail').in(db.begin()).remove('')],
  ['no priorities', (db) => db.queue('mail').add(1, { priority: 1 } as never)],
  ['over the limit of 1048576', (db) => db.queue('mail').add('x'.repeat(1_048_576))],
  ['outside the transaction', (db) => db.queue('mail').in(db.namespace('shop/').begin())],
  ['needs a transaction', (db) => db.queue('mail').in(db as never)],
  ['needs a function', (db) => db.queue('mail').work(undefined as never)],
  ['concurrency must be at most 1000', (db) => db.queue('mail').work(() => {}, { concurrency: 1_001 })],
  ['ttl must be a whole number of at least 2000', (db) => db.queue('mail').work(() => {}, { ttl: 1_999 })],
  ['ttl must be at most', (db) => db.queue('mail').work(() => {}, { ttl: 2 ** 31 })],
  [
    'list needs a state',
    (db) =>
      db
        .queue('mail')
        .list('waiting' as never)
        .toArray(),
  ],
];

test('invalid arguments get a clear error and change nothing', () =>
  withClient(async (db) => {
    for (const [message, misuse] of misuses) {
      const error = await (async () => misuse(db))().catch((thrown) => thrown);
      expect(error, message).toBeInstanceOf(InvalidArgumentError);
      expect((error as Error).message).toContain(message);
    }
    const typed = db.queue('mail', { schema: doubled });
    expect(await typed.add('one' as never).catch(codeOf)).toBe('FLOTILLA_INVALID_VALUE');
    expect(await db.queue('mail').add(undefined).catch(codeOf)).toBe('FLOTILLA_INVALID_VALUE');
    await db.transaction(async (tx) => {
      expect(() => db.queue('mail').in(tx).add('x'.repeat(1_048_576), { id: 'a' })).toThrow('over the limit');
    });
    expect(await db.count()).toBe(0);
  }));

test('a job at all limits runs', () =>
  withClient(async (db, cluster) => {
    const queue = db.queue<string>('n'.repeat(128));
    const data = 'x'.repeat(1_048_576 - '{"v":1,"attempts":5,"backoff":1000,"data":""}'.length);
    const id = '{a}/\n'.padEnd(256, 'i');
    await expect(queue.add(`${data}x`, { id })).rejects.toThrow('1048577 bytes');
    await queue.add(data, { id });
    const seen: unknown[] = [];
    await using _ = queue.work((job) => seen.push(job.id, job.data.length), { ttl: 2 ** 31 - 1 });
    await cluster.advance(500);
    expect(seen).toEqual([id, data.length]);
    expect(await queue.get(id)).toBeUndefined();
  }));
