import { InvalidValueError } from '@flotilla/client';
import { testCluster } from '@flotilla/testkit';
import { expect, test, vi } from 'vitest';
import { openShop } from './shop.ts';

const ONE_STORE = { stores: 1, groups: 1, shards: 1 };
const ada = { id: 'ada', name: 'Ada', email: 'ada@example.com' };
const tea = (count: number) => ({ item: 'tea', count });

test('an address belongs to one customer, and is free again after a change', async () => {
  using cluster = testCluster(ONE_STORE);
  const shop = openShop(cluster.client());
  await cluster.run(async () => {
    expect([await shop.saveCustomer(ada), await shop.saveCustomer(ada)]).toEqual(['saved', 'saved']);
    expect(await shop.saveCustomer({ id: 'bob', name: 'Bob', email: 'ADA@example.com' })).toBe(
      'address in use',
    );
    expect(await shop.saveCustomer({ ...ada, email: 'king@example.com' })).toBe('saved');
    expect(await shop.saveCustomer({ id: 'bob', name: 'Bob', email: 'ADA@example.com' })).toBe('saved');
    expect(await shop.saveCustomer(ada)).toBe('address in use');
  });
});

test('the stock of an item shares a shard with its deliveries', async () => {
  using cluster = testCluster({ ...ONE_STORE, shards: 64 });
  const db = cluster.client();
  const shop = openShop(db);
  const shardsOf = async (...prefixes: string[]): Promise<number[]> => {
    const keys = (await Array.fromAsync(db.keys())).filter(({ key }) =>
      prefixes.some((each) => key.startsWith(each)),
    );
    return Promise.all(keys.map(async ({ key }) => (await db.admin.where(key)).shard));
  };
  await cluster.run(async () => {
    await shop.saveCustomer(ada);
    await shop.restock({ id: 'd1', ...tea(3) });
    await shop.placeOrder({ customer: 'ada', id: 'o1', ...tea(1) });
    const shards = await shardsOf('stock/', 'collection/{tea}/deliveries/record/');
    expect(shards).toEqual([shards[0], shards[0]]);
  });
});

test('repeated, refused and invalid requests change nothing', async () => {
  using cluster = testCluster(ONE_STORE);
  const db = cluster.client();
  const shop = openShop(db);
  await cluster.run(async () => {
    await shop.saveCustomer(ada);
    await shop.restock({ id: 'd1', ...tea(3) });
    const twice = [
      shop.placeOrder({ customer: 'ada', id: 'o1', ...tea(3) }),
      shop.placeOrder({ customer: 'ada', id: 'o1', ...tea(3) }),
    ];
    expect(await Promise.all(twice)).toEqual(['placed', 'placed']);
    const before = await Array.fromAsync(db.keys());

    await shop.restock({ id: 'd1', ...tea(3) });
    expect(await shop.placeOrder({ customer: 'ada', id: 'o1', ...tea(3) })).toBe('placed');
    expect(await shop.placeOrder({ customer: 'ada', id: 'o1', ...tea(2) })).toBe('ID in use');
    expect(await shop.placeOrder({ customer: 'ada', id: 'o2', ...tea(1) })).toBe('sold out');
    expect(await shop.placeOrder({ customer: 'bob', id: 'o1', ...tea(1) })).toBe('no such customer');
    await expect(shop.placeOrder({ customer: 'ada', id: 'o2', ...tea(-1) })).rejects.toThrow(
      InvalidValueError,
    );
    await expect(shop.placeOrder({ customer: 'ada', id: 'o}/x', ...tea(1) })).rejects.toThrow(
      InvalidValueError,
    );
    await expect(shop.saveCustomer({ id: 'bob', name: 'Bob', email: 'bob' })).rejects.toThrow(
      InvalidValueError,
    );

    expect(await Array.fromAsync(db.keys())).toEqual(before);
    expect((await shop.ordersOf('ada')).items).toEqual([{ customer: 'ada', id: 'o1', ...tea(3) }]);
    expect((await shop.ordersOf('ad')).items).toEqual([]);
    expect(await shop.report()).toEqual(new Map([['tea', { sold: 3, inStock: 0 }]]));
  });
});

test('a graceful stop completes the mail that is being sent', async () => {
  using cluster = testCluster(ONE_STORE);
  const [db, mailerDb] = [cluster.client(), cluster.client()];
  const shop = openShop(db);
  await cluster.run(async () => {
    await shop.saveCustomer(ada);
    await shop.restock({ id: 'd1', ...tea(1) });
    await shop.placeOrder({ customer: 'ada', id: 'o1', ...tea(1) });
    const started = Promise.withResolvers();
    openShop(mailerDb).startMailer(async (mail) => {
      started.resolve(mail);
      await cluster.advance(1_000);
    });
    expect(await started.promise).toEqual({ to: ada.email, text: 'We have received your order of 1 tea.' });
    await mailerDb.close({ drain: true, timeout: 10_000 });
    expect((await db.get('mails-sent'))?.text()).toBe('1');
    expect(await db.queue('mail').get('ada/o1')).toBeUndefined();
  });
});

test.each([
  [2, new Map([['tea', { sold: 0, inStock: 5 }]])],
  [3, 'FLOTILLA_SNAPSHOT_LOST'],
])('a report tries three snapshots, of which %i are lost', async (losses, expected) => {
  using cluster = testCluster(ONE_STORE);
  const db = cluster.client();
  const shop = openShop(db);
  const open = db.snapshot.bind(db);
  let opened = 0;
  using _ = vi.spyOn(db, 'snapshot').mockImplementation(async (options) => {
    const snapshot = await open(options);
    if (++opened <= losses) cluster.restart('s1');
    return snapshot;
  });
  await cluster.run(async () => {
    await shop.restock({ id: 'd1', ...tea(5) });
    expect(await shop.report().catch((error) => error.code)).toEqual(expected);
    expect(opened).toBe(3);
  });
});
