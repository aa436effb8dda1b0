import { once } from 'node:events';
import { connect, type Db, DuplicateError, OutOfRangeError, SnapshotLostError } from '@flotilla/client';
import { z } from 'zod';

/** A shop with unique e-mail addresses, orders by customer, a mail queue and a report. See docs/guide/shop.md. */

/** IDs become parts of the keys of counters and jobs, so they must not contain slashes or braces. */
const Id = z.string().regex(/^[\w-]{1,64}$/);
const Customer = z.object({
  id: Id,
  name: z.string().min(1).max(200),
  email: z.email().max(254).toLowerCase(),
});
const Delivery = z.object({ id: Id, item: Id, count: z.int().min(1).max(1_000_000) });
const Order = Delivery.extend({ customer: Id });
const Mail = z.object({ to: z.email(), text: z.string() });

export type Order = z.infer<typeof Order>;
export type Send = (
  mail: z.infer<typeof Mail>,
  options: { idempotencyKey: string; signal: AbortSignal },
) => Promise<void>;

/** Every method that writes is safe to repeat with the same arguments. */
export function openShop(db: Db) {
  const byEmail = { fields: ['email'], unique: true } as const;
  const customers = db.collection('customers', { schema: Customer, key: 'id', indexes: { byEmail } });
  const deliveries = db.collection('deliveries', { schema: Delivery, partition: 'item', key: 'id' });
  const orders = db.collection('orders', { schema: Order, partition: 'customer', key: 'id' });
  const mail = db.queue('mail', { schema: Mail });

  async function readReport() {
    await using snapshot = await db.snapshot({ prefixes: ['stock/', 'collection/'] });
    const report = new Map<string, { sold: number; inStock: number }>();
    for await (const { key, value } of db.json<number>('stock/').at(snapshot).scan())
      report.set(key.slice(1, -1), { sold: 0, inStock: value });
    for await (const { item, count } of orders.at(snapshot).scan()) {
      const { sold = 0, inStock = 0 } = report.get(item) ?? {};
      report.set(item, { sold: sold + count, inStock });
    }
    return report;
  }

  return {
    /** Creates or changes a customer, unless another customer has the address. */
    async saveCustomer(customer: z.infer<typeof Customer>) {
      try {
        await customers.put(customer);
        return 'saved';
      } catch (error) {
        if (error instanceof DuplicateError) return 'address in use';
        throw error;
      }
    },

    /** Adds a delivery to the stock, once for each item and ID. */
    restock: (delivery: z.infer<typeof Delivery>) =>
      db.transaction(async (tx) => {
        if (await deliveries.in(tx).get({ item: delivery.item, id: delivery.id })) return;
        await deliveries.in(tx).insert(delivery);
        tx.increment(`stock/{${delivery.item}}`, delivery.count);
      }),

    /** Takes the goods from the stock, records the order and queues its confirmation. The caller chooses the ID. */
    async placeOrder({ customer, id, item, count }: Order) {
      try {
        return await db.transaction(async (tx) => {
          const [buyer, earlier] = await Promise.all([
            customers.in(tx).get({ id: customer }),
            orders.in(tx).get({ customer, id }),
          ]);
          if (earlier !== undefined)
            return earlier.item === item && earlier.count === count ? 'placed' : 'ID in use';
          if (buyer === undefined) return 'no such customer';
          await orders.in(tx).insert({ customer, id, item, count });
          tx.increment(`stock/{${item}}`, -count, { min: 0 });
          const text = `We have received your order of ${count} ${item}.`;
          mail.in(tx).add({ to: buyer.email, text }, { id: `${customer}/${id}`, attempts: 12 });
          return 'placed';
        });
      } catch (error) {
        if (error instanceof OutOfRangeError) return 'sold out';
        throw error;
      }
    },

    /** Returns a page of a customer's orders, by ID. */
    ordersOf: (customer: string, cursor?: string) => orders.list('primary', { customer }, { cursor }),

    /** Sends the queued mail until the worker or the client is closed. */
    startMailer: (send: Send) =>
      mail.work(
        async (job) => {
          await send(job.data, { idempotencyKey: job.id, signal: job.signal });
          await job.complete(async (tx) => tx.increment('mails-sent'));
        },
        { concurrency: 8, onError: (error, job) => console.warn(`mail ${job?.id ?? 'worker'}: ${error}`) },
      ),

    /** Returns the sales and the stock of each item at one instant. */
    async report() {
      for (let attempt = 1; ; attempt++) {
        try {
          return await readReport();
        } catch (error) {
          if (!(error instanceof SnapshotLostError) || attempt === 3) throw error;
        }
      }
    },
  };
}

if (import.meta.main) {
  await using db = await connect(process.env.FLOTILLA_ENDPOINTS ?? '127.0.0.1:7401');
  const shop = openShop(db.namespace('examples/shop/'));
  await shop.restock({ id: 'd1', item: 'tea', count: 10 });
  console.log('ada:', await shop.saveCustomer({ id: 'ada', name: 'Ada', email: 'ada@example.com' }));
  console.log('bob:', await shop.saveCustomer({ id: 'bob', name: 'Bob', email: 'Ada@example.com' }));
  console.log('o1:', await shop.placeOrder({ customer: 'ada', id: 'o1', item: 'tea', count: 3 }));
  console.log('o2:', await shop.placeOrder({ customer: 'ada', id: 'o2', item: 'tea', count: 8 }));
  console.log((await shop.ordersOf('ada')).items);
  console.log(await shop.report());

  const stopped = Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')]);
  const mailer = shop.startMailer(async ({ to, text }) => console.log(`to ${to}: ${text}`));
  console.log('sending mail; stop with Ctrl-C');
  await Promise.race([stopped, mailer.done]);
  // Stops claiming jobs, and waits for the mail that is being sent.
  await db.close({ drain: true, timeout: 10_000 });
}
