import { ConflictError, type Db, OutOfRangeError, type Write } from '@flotilla/client';

/** An inventory, a rate limiter and a payment, as described in docs/guide/transactions.md. */

/** Takes the items from the stock and records the order. It is safe to repeat after an unknown outcome. */
export async function placeOrder(db: Db, id: string, items: Record<string, number>): Promise<boolean> {
  try {
    await db.transaction(async (tx) => {
      tx.check({ key: `order/${id}`, version: 0 });
      db.json<typeof items>('order/').in(tx).put(id, items);
      for (const [item, count] of Object.entries(items)) tx.increment(`stock/${item}`, -count, { min: 0 });
    });
    return true;
  } catch (error) {
    if (error instanceof ConflictError) return true; // The order exists.
    if (error instanceof OutOfRangeError) return false; // error.key is sold out.
    throw error;
  }
}

/** Allows a user `limit` requests in the minute that starts with the first. */
export async function isAllowed(db: Db, user: string, limit: number): Promise<boolean> {
  const { value } = await db.increment(`rate/${user}`, 1, { initialTtl: 60_000 });
  return value <= limit;
}

/** Sells one item, and returns the remaining stock and the number of the sale. */
export async function sell(db: Db, item: string): Promise<number[]> {
  const { increments } = await db.transaction(
    async (tx) => {
      tx.increment(`stock/${item}`, -1, { min: 0 });
      tx.increment('sales');
    },
    { results: true },
  );
  return increments.map(({ value }) => value);
}

/** Returns false if an earlier call has made this transfer. */
export async function pay(db: Db, id: string, from: string, to: string, cents: number): Promise<boolean> {
  const writes: Write[] = [
    { type: 'increment', key: `account/${from}`, by: -cents, min: 0 },
    { type: 'increment', key: `account/${to}`, by: cents },
  ];
  const { repeated } = await db.atomic({ writes }, { applyOnce: true, requestId: `account/${id}` });
  return !repeated;
}
