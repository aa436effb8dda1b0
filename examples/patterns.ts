import {
  ConflictError,
  type Db,
  FlotillaError,
  type KeyRecord,
  type Mirror,
  type Registration,
  type WatchEvent,
} from '@flotilla/client';

/** Common usage patterns, quoted in docs/guide. */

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

/** Moves money between two different accounts. Returns false if the balance is too low. */
export function move(db: Db, from: string, to: string, cents: number): Promise<boolean> {
  return db.json<number>('account/').transaction(async (tx) => {
    const [source, target] = await tx.getMany([from, to]);
    const balance = source?.value ?? 0;
    if (balance < cents) return false;
    tx.put(from, balance - cents);
    tx.put(to, (target?.value ?? 0) + cents);
    return true;
  });
}

/** Builds and stores a report, one caller at a time. */
export async function publish(db: Db, build: (signal: AbortSignal) => Promise<string>): Promise<void> {
  await using lock = await db.lock('report', { ttl: 10_000 });
  const value = await build(lock.signal);
  await db.atomic({ checks: [lock.check], writes: [{ type: 'put', key: 'report', value }] });
}

/** Publishes the address of a service for as long as its process runs. */
export async function announce(db: Db, id: string, address: string): Promise<Registration> {
  const service = await db.register(`services/${id}`, address, { ttl: 10_000, wait: true, timeout: 30_000 });
  service.on('lost', (reason) => console.warn(reason.message));
  service.on('registered', (token) => console.log(`registered again, with token ${token}`));
  return service;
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

/** Prints the changes of the settings until `signal` aborts. */
export async function logChanges(db: Db, signal: AbortSignal): Promise<void> {
  const watch = db.watch({ prefix: 'config/', signal }); // or { key: 'config/mode' }
  await watch.ready;
  for await (const event of watch) {
    console.log(event.type, event.key, event.version);
  }
}

/** Prints each change of a job with the state that it replaced, until `signal` aborts. */
export async function logTransitions(db: Db, signal: AbortSignal): Promise<void> {
  const text = new TextDecoder();
  for await (const { key, previous, value } of db.watch({ prefix: 'jobs/', previous: true, signal })) {
    console.log(key, text.decode(previous), text.decode(value));
  }
}

/** Handles each change of an order at least once, across restarts of the program. */
export async function consumeOrders(db: Db, handle: (event: WatchEvent) => Promise<void>): Promise<void> {
  const saved = await db.get('cursors/orders');
  const watch = db.watch({ prefix: 'orders/', cursor: saved?.text() });
  await db.put('cursors/orders', await watch.ready);
  for await (const event of watch) {
    await handle(event);
    await db.put('cursors/orders', event.cursor);
  }
}

/** Keeps a local copy of the settings. */
export async function openConfig(db: Db): Promise<Mirror> {
  const config = await db.mirror({ prefix: 'config/' });
  config.on('change', ({ key, record, previous }) => console.log(key, previous?.text(), record?.text()));
  console.log(config.get('config/mode')?.text()); // synchronous
  return config; // The caller closes it.
}
