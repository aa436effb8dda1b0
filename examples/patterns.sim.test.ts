import { testCluster } from '@flotilla/testkit';
import { expect, test } from 'vitest';
import { eachPage, lock, placeOrder, unlock, withdraw } from './patterns.ts';

test('concurrent withdrawals never overdraw an account', async () => {
  using cluster = testCluster({ seed: 5 });
  const people = ['anna', 'bert', 'cleo'].map((name) => cluster.client({ name, timeout: 30_000 }));
  await cluster.run(async () => {
    const [db] = people;
    await db?.put('account', '1000');
    const storm = cluster.storm(3_000);
    const drawn = await Promise.all(
      people.flatMap((each) => [300, 200].map((cents) => withdraw(each, 'account', cents))),
    );
    await storm;
    // The withdrawals total 1,500, so at least one fails in any order.
    expect(drawn).toContain(false);
    expect(Number((await db?.get('account'))?.text())).toBeGreaterThanOrEqual(0);
  });
  cluster.check();
});

test('a lock is exclusive, expires, and cannot be released by a previous owner', async () => {
  using cluster = testCluster({ seed: 6 });
  const db = cluster.client();
  await cluster.run(async () => {
    const first = await lock(db, 'report', 'anna', 2_000);
    expect(first).toBeDefined();
    expect(await lock(db, 'report', 'bert', 2_000)).toBeUndefined();
    await cluster.advance(4_000);
    const second = await lock(db, 'report', 'bert', 60_000);
    expect(second).toBeGreaterThan(first ?? 0);
    await unlock(db, 'report', first ?? 0);
    expect(await lock(db, 'report', 'cleo', 2_000)).toBeUndefined();
    await unlock(db, 'report', second ?? 0);
    expect(await lock(db, 'report', 'cleo', 2_000)).toBeDefined();
  });
  cluster.check();
});

test('pages hold every record once, in the order of the keys', async () => {
  using cluster = testCluster({ seed: 7 });
  const db = cluster.client();
  await cluster.run(async () => {
    await Promise.all(Array.from({ length: 25 }, (_, at) => db.put(`user:${10 + at}`, `${at}`)));
    const pages: string[][] = [];
    await eachPage(db, 'user:', 10, (page) => pages.push(page.map(({ key }) => key)));
    expect(pages.map((page) => page.length)).toEqual([10, 10, 5]);
    expect(pages.flat()).toEqual(Array.from({ length: 25 }, (_, at) => `user:${10 + at}`));
  });
  cluster.check();
});

test('an order is placed once, through faults, and its number cannot be used again', async () => {
  using cluster = testCluster({ seed: 8 });
  const db = cluster.client({ timeout: 60_000 });
  await cluster.run(async () => {
    const storm = cluster.storm(2_000);
    await placeOrder(db, '17', 'two chairs');
    await storm;
    await expect(placeOrder(db, '17', 'a table')).rejects.toThrow('expected to be absent');
    expect((await db.get('order/17'))?.text()).toBe('two chairs');
  });
  cluster.check();
});
