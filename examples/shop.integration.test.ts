// @module-tag release
import { FlotillaError, SnapshotLostError } from '@flotilla/client';
import { type TestCluster, testCluster } from '@flotilla/testkit';
import { expect, test, vi } from 'vitest';
import { firstSeed } from '../test/support/seeds.ts';
import { type Order, openShop, type Send } from './shop.ts';

const CUSTOMERS = ['ada', 'bob', 'cleo', 'dan'];
/** The customers compete for these. */
const ADDRESSES = ['a', 'b', 'c', 'd', 'e', 'f'].map((name) => `${name}@example.com`);
const ORDERS_EACH = 16;
/** The tea sells out. */
const DELIVERED = { coffee: 1_000, tea: 20 };

/** Repeats a request until it has an answer, as a browser or a load balancer would. */
async function repeated<T>(cluster: TestCluster, request: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await request();
    } catch (error) {
      const isTransient = error instanceof FlotillaError && error.retry !== 'never';
      if (!isTransient && !(error instanceof SnapshotLostError)) throw error;
      await cluster.advance(100);
    }
  }
}

/** Changes the address and sends each order twice at once. Returns the orders that were placed. */
async function buy(cluster: TestCluster, name: string): Promise<Order[]> {
  // The short timeout causes unknown outcomes.
  const shop = openShop(cluster.client({ name, timeout: 1_000 }));
  const placed = [];
  for (let at = 0; at < ORDERS_EACH; at++) {
    const email = ADDRESSES[Math.floor(cluster.random() * ADDRESSES.length)] as string;
    await repeated(cluster, () => shop.saveCustomer({ id: name, name, email }));
    const id = `o${10 + at}`;
    const goods = { item: at % 2 === 0 ? 'tea' : 'coffee', count: 1 + (at % 3) };
    const order = () => repeated(cluster, () => shop.placeOrder({ customer: name, id, ...goods }));
    const [first, second] = await Promise.all([order(), order()]);
    expect(second).toBe(first);
    if (first === 'placed') placed.push({ customer: name, id, ...goods });
    else expect([first, goods.item]).toEqual(['sold out', 'tea']);
    await cluster.advance(800 * cluster.random());
  }
  return placed;
}

test.each((['hash', 'range'] as const).map((layout, at) => ({ layout, seed: firstSeed + at })))(
  'the shop keeps its invariants under faults ($layout layout, seed $seed)',
  async ({ layout, seed }) => {
    using cluster = testCluster({ seed, layout });
    using _ = vi.spyOn(console, 'warn').mockImplementation(() => {});
    const db = cluster.client({ timeout: 30_000 });
    const shop = openShop(db);

    const mailed = new Set<string>();
    const tried = new Set<string>();
    /** The provider refuses the first attempt of some mails. */
    const send: Send = async (_mail, { idempotencyKey }) => {
      const isRefused = !tried.has(idempotencyKey) && tried.size % 4 === 0;
      tried.add(idempotencyKey);
      await cluster.advance(200 * cluster.random());
      if (isRefused) throw new Error('the provider is busy');
      mailed.add(idempotencyKey);
    };

    /** Returns the number of each item that was sold. */
    async function checkReport(): Promise<Record<string, number>> {
      const rows = [...(await repeated(cluster, () => shop.report()))];
      expect(Object.fromEntries(rows.map(([item, row]) => [item, row.sold + row.inStock]))).toEqual(
        DELIVERED,
      );
      expect(rows.filter(([, { inStock }]) => inStock < 0)).toEqual([]);
      return Object.fromEntries(rows.map(([item, { sold }]) => [item, sold]));
    }

    async function checkAddresses(): Promise<void> {
      const [emails, customers] = await repeated(cluster, async () => {
        await using snapshot = await db.snapshot({ prefix: 'collection/all/customers/' });
        const under = (prefix: string) =>
          snapshot.scan({ prefix: `collection/all/customers/${prefix}` }).toArray();
        return [await under('index/'), await under('record/')];
      });
      expect(emails.map((entry) => `${entry.text()} ${entry.key.split('/').at(-1)}`).sort()).toEqual(
        customers
          .map((record) => record.json<{ id: string; email: string }>())
          .map(({ id, email }) => `~${id}# ~${email}#`),
      );
    }

    async function run(): Promise<void> {
      if (layout === 'range')
        for (const key of ['collection/all/customers/record/', 'collection/{c', 'queue/', 'stock/'])
          await db.admin.splitAt(key);
      for (const [item, count] of Object.entries(DELIVERED)) await shop.restock({ id: item, item, count });
      for (const name of CUSTOMERS) await shop.saveCustomer({ id: name, name, email: `${name}@example.com` });

      // This mailer ends after it has sent a mail, and before it has completed the job.
      const crashing = cluster.client();
      let crashedAt = '';
      openShop(crashing).startMailer(async (mail, options) => {
        await send(mail, options);
        crashedAt = options.idempotencyKey;
        await crashing.close();
      });
      let isBuying = true;
      const buying = Promise.all(CUSTOMERS.map((name) => buy(cluster, name))).finally(() => {
        isBuying = false;
      });
      while (crashedAt === '') await cluster.advance(50);
      const mailers = [cluster.client(), cluster.client()].map((each) => openShop(each).startMailer(send));
      const audit = async (): Promise<void> => {
        while (isBuying) await Promise.all([checkReport(), checkAddresses(), cluster.advance(500)]);
      };
      const [placed] = await Promise.all([buying, audit(), cluster.storm(8_000)]);

      for (const [at, name] of CUSTOMERS.entries())
        expect((await shop.ordersOf(name)).items).toEqual(placed[at]);
      const orders = placed.flat();
      const soldOf = (item: string): number =>
        orders.reduce((sum, order) => sum + (order.item === item ? order.count : 0), 0);
      expect(await checkReport()).toEqual({ coffee: soldOf('coffee'), tea: soldOf('tea') });
      expect(orders.length).toBeLessThan(CUSTOMERS.length * ORDERS_EACH);
      await checkAddresses();

      const sentCount = async (): Promise<number> =>
        (await db.json<number>('').get('mails-sent'))?.value ?? 0;
      while ((await sentCount()) < orders.length) await cluster.advance(1_000);
      await Promise.all(mailers.map((mailer) => mailer.close()));
      expect(await sentCount()).toBe(orders.length);
      expect(mailed).toEqual(
        new Set(CUSTOMERS.flatMap((name, at) => placed[at]?.map(({ id }) => `${name}/${id}`))),
      );
      expect(await db.queue('mail').stats()).toMatchObject({ due: 0, delayed: 0, running: 0, failed: 0 });
    }

    await cluster.run(run, { withinMs: 180_000 });
    cluster.check();
  },
);
