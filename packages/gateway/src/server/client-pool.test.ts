import { setImmediate } from 'node:timers/promises';
import { type Db, RefusedError, UnavailableError } from '@flotilla/client';
import { expect, test } from 'vitest';
import { failureReply } from '../execution/failures.ts';
import { ValueBudget } from '../execution/value-budget.ts';
import { limits } from '../limits.ts';
import { redisPool } from './redis-pool.ts';

test('a full pool shares its clients and replaces only an unused one', async () => {
  const closed: unknown[] = [];
  const connect = async (user: string | undefined): Promise<Db> =>
    ({
      signal: new AbortController().signal,
      whoami: async () => ({ user }),
      close: async () => void closed.push(user),
    }) as Db;
  const pool = redisPool(connect, 1000, new ValueBudget(limits.runningBytes));
  const logins = await Promise.all(
    Array.from({ length: limits.credentials }, (_, at) => pool.logIn(`t${at}`)),
  );
  expect((await pool.logIn('t0'))?.executor).toBe(logins[0]?.executor);
  logins[0]?.release();
  const refusal = await pool.logIn('new').catch((error) => failureReply(error, false).message);
  expect(refusal).toMatch(/^TRYAGAIN/);
  logins[1]?.release();
  expect(await pool.logIn('new')).toMatchObject({ user: 'new' });
  expect(closed).toEqual(['new', 't1']);
});

test('invalid tokens neither displace clients nor lock out a valid token', async () => {
  const closed: unknown[] = [];
  let connecting = 0;
  let most = 0;
  const connect = async (user: string | undefined): Promise<Db> => {
    most = Math.max(most, ++connecting);
    await setImmediate();
    connecting--;
    if (user?.startsWith('wrong')) throw new RefusedError('no', { details: { reason: 'unauthenticated' } });
    return {
      signal: new AbortController().signal,
      whoami: async () => ({ user }),
      close: async () => void closed.push(user),
    } as Db;
  };
  const pool = redisPool(connect, 1000, new ValueBudget(limits.runningBytes));
  (await pool.logIn('idle'))?.release();
  const wrong = Promise.all(Array.from({ length: limits.credentials }, (_, at) => pool.logIn(`wrong${at}`)));
  const [first, second] = await Promise.all([pool.logIn('valid'), pool.logIn('valid')]);
  expect(first).toMatchObject({ user: 'valid' });
  expect(second?.executor).toBe(first?.executor);
  expect(new Set(await wrong)).toEqual(new Set([undefined]));
  expect(closed).not.toContain('idle');
  expect(most).toBe(limits.connecting);
});

test('the logins that wait for the cluster are limited', async () => {
  const outage = Promise.withResolvers<Db>();
  const pool = redisPool(() => outage.promise, 1000, new ValueBudget(limits.runningBytes));
  const waiting = Array.from({ length: limits.pendingLogins }, (_, at) => pool.logIn(`t${at}`));
  await expect(pool.logIn('late')).rejects.toMatchObject({ code: 'FLOTILLA_OVERLOADED' });
  outage.reject(new RefusedError('no', { details: { reason: 'unauthenticated' } }));
  await Promise.all(waiting);
  expect(await pool.logIn('late')).toBeUndefined();
});

test('the closure of a cluster also removes its clients that cannot notice it', async () => {
  const closed: unknown[] = [];
  const replaced = new AbortController();
  let clusterId = 'lost';
  const connect = async (user: string | undefined): Promise<Db> =>
    ({
      clusterId,
      signal: user === 'valid' ? replaced.signal : new AbortController().signal,
      whoami: async () => ({ user }),
      close: async () => void closed.push(user),
    }) as Db;
  const pool = redisPool(connect, 1000, new ValueBudget(limits.runningBytes));
  for (const token of ['valid', 'revoked']) (await pool.logIn(token))?.release();
  clusterId = 'successor';
  (await pool.logIn('new'))?.release();
  replaced.abort();
  await setImmediate();
  expect(closed).toEqual(['valid', 'revoked']);
  expect([pool.resume('revoked'), pool.resume('new')?.user]).toEqual([undefined, 'new']);
});

test('a probe asks without a credential while the client in use has no answer', async () => {
  const sites = { isFirstUp: true, isSecondOpen: false };
  const connect = async (user: string | undefined): Promise<Db> => {
    if (user === undefined && (sites.isFirstUp || sites.isSecondOpen))
      throw new RefusedError('no', { details: { reason: 'unauthenticated' } });
    if (user === undefined) throw new UnavailableError('no cluster is open');
    const whoami = async () => (sites.isFirstUp ? { user } : Promise.reject(new UnavailableError('silent')));
    return { signal: new AbortController().signal, whoami, close: async () => {} } as Db;
  };
  const pool = redisPool(connect, 1000, new ValueBudget(limits.runningBytes));
  await pool.probe();
  (await pool.logIn('known only to the first site'))?.release();
  sites.isFirstUp = false;
  await expect(pool.probe()).rejects.toThrow('silent');
  await expect(pool.probe()).rejects.toThrow('no cluster is open');
  sites.isSecondOpen = true;
  await pool.probe();
  await setImmediate();

  Object.assign(sites, { isFirstUp: true, isSecondOpen: false });
  await pool.probe();
  await setImmediate();
  sites.isFirstUp = false;
  await expect(pool.probe()).rejects.toThrow('silent');
});
