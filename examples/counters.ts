import { ConflictError, type Db, OutOfRangeError } from '@flotilla/client';

/** An inventory and a rate limiter, quoted in docs/guide/transactions.md. */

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
