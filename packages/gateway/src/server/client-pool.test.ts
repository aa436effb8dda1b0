import type { Db } from '@flotilla/client';
import { expect, test } from 'vitest';
import { limits } from '../limits.ts';
import { ClientPool } from './client-pool.ts';

test('a full pool shares its clients and replaces only an unused one', async () => {
  const closed: unknown[] = [];
  const connect = async (user: string | undefined): Promise<Db> =>
    ({ whoami: async () => ({ user }), close: async () => void closed.push(user) }) as Db;
  const pool = new ClientPool(connect, 1000);
  const logins = await Promise.all(
    Array.from({ length: limits.credentials }, (_, at) => pool.logIn(`t${at}`)),
  );
  expect((await pool.logIn('t0'))?.executor).toBe(logins[0]?.executor);
  logins[0]?.release();
  await expect(pool.logIn('new')).rejects.toThrow('TRYAGAIN');
  logins[1]?.release();
  expect(await pool.logIn('new')).toMatchObject({ user: 'new' });
  expect(closed).toEqual(['t1']);
});
