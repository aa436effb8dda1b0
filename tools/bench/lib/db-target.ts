import type { BenchTarget } from '../../../packages/cli/src/measure/bench/operations.ts';
import { transfer } from '../../../packages/cli/src/measure/bench/transfer.ts';
import { WatchedPuts } from '../../../packages/cli/src/measure/bench/watched-puts.ts';
import type { Db } from '../../../packages/client/src/index.ts';

const EVENT_TIMEOUT_MS = 60_000;

/** Adapts a client to the load generator of `flotilla bench`. */
export function targetOf(db: Db): BenchTarget {
  const watched = new WatchedPuts(db, EVENT_TIMEOUT_MS);
  return {
    put: (key, value) => db.put(key, value),
    get: (key) => db.get(key),
    append: (key, value) => db.append(key, value),
    scan: async (prefix) => {
      for await (const _ of db.scan({ prefix }));
    },
    transfer: (from, to) => transfer(db, from, to),
    watchedPut: (key, value) => watched.put(key, value),
  };
}
