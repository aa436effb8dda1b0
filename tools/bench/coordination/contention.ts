import { type Db, FlotillaError, type Tx } from '../../../packages/client/src/index.ts';
import { closedLoop } from '../lib/closed-loop.ts';
import type { Timing } from '../lib/load.ts';
import type { Found } from './flotilla.ts';

/** The default of a client. */
const TIMEOUT_MS = 10_000;

/** Callers add 1 to one key. A call that times out is repeated, so the rate counts only commits. */
export async function measureHotKey(
  db: Db,
  how: 'transaction' | 'increment',
  callers: number,
  timing: Timing,
): Promise<Found> {
  const key = `hot-${how}-${callers}`;
  const endMs = performance.now() + 1000 * (timing.warmupSeconds + timing.seconds);
  const body = async (tx: Tx): Promise<void> => {
    if (how === 'increment') tx.increment(key, 1);
    else tx.put(key, `${Number((await tx.get(key))?.text() ?? 0) + 1}`);
  };
  let unknown = 0;
  const found = await closedLoop(callers, timing, async () => {
    do {
      try {
        return await db.transaction(body, { timeout: TIMEOUT_MS });
      } catch (error) {
        if (!(error instanceof FlotillaError) || error.retry !== 'backoff') throw error;
        if (error.outcome === 'unknown') unknown++;
      }
    } while (performance.now() < endMs);
  });
  return { ...found, unknown };
}

/** Callers take one lock and release it at once. A waiter is overtaken if a later call gets the lock before it. */
export async function measureHandovers(db: Db, callers: number, timing: Timing): Promise<Found> {
  let [calls, latestServed, overtaken] = [0, 0, 0];
  const found = await closedLoop(callers, timing, async () => {
    const call = ++calls;
    const lock = await db.lock('bench', { ttl: TIMEOUT_MS });
    if (call < latestServed) overtaken++;
    latestServed = Math.max(latestServed, call);
    await lock.release();
  });
  return { ...found, overtaken };
}
