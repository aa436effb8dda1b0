import { ConflictError, type Db, FlotillaError, type KeyRecord } from '@flotilla/client';

/** Common usage patterns, quoted in docs/guide/client.md. */

/** Withdraws money from an account. Returns false if the balance is too low. */
export async function withdraw(db: Db, account: string, cents: number): Promise<boolean> {
  for (;;) {
    const record = await db.get(account);
    const balance = Number(record?.text() ?? 0);
    if (balance < cents) return false;
    try {
      await db.put(account, `${balance - cents}`, { ifVersion: record?.version ?? 0 });
      return true;
    } catch (error) {
      if (!(error instanceof ConflictError)) throw error;
    }
  }
}

/** Returns the lock's version, or undefined if it is already held. Count `ttl` from before the call. */
export async function lock(db: Db, name: string, owner: string, ttl: number): Promise<number | undefined> {
  try {
    const { version } = await db.put(`lock/${name}`, owner, { ifAbsent: true, ttl });
    return version;
  } catch (error) {
    if (error instanceof ConflictError) return undefined;
    throw error;
  }
}

/** Releases a lock, unless it has expired or has a new owner. */
export async function unlock(db: Db, name: string, version: number): Promise<void> {
  try {
    await db.delete(`lock/${name}`, { ifVersion: version });
  } catch (error) {
    if (!(error instanceof ConflictError)) throw error;
  }
}

/** Calls `visit` with consecutive pages of at most `limit` records. */
export async function eachPage(
  db: Db,
  prefix: string,
  limit: number,
  visit: (page: readonly KeyRecord[]) => void,
): Promise<void> {
  let page: KeyRecord[] = [];
  for await (const record of db.scan({ prefix })) {
    page.push(record);
    if (page.length < limit) continue;
    visit(page);
    page = [];
  }
  if (page.length > 0) visit(page);
}

/** Stores an order once. The client retries automatically, but after a timeout the outcome may be unknown. */
export async function placeOrder(db: Db, id: string, order: string): Promise<void> {
  try {
    await db.put(`order/${id}`, order, { ifAbsent: true });
  } catch (error) {
    if (!(error instanceof FlotillaError) || error.outcome === 'not-applied') throw error;
    if ((await db.get(`order/${id}`))?.text() !== order) throw error;
  }
}
