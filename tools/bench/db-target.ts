import type { BenchTarget } from '../../packages/cli/src/bench/operations.ts';
import type { Db } from '../../packages/client/src/index.ts';

/** Adapts a client to the load generator of `flotilla bench`. */
export function targetOf(db: Db): BenchTarget {
  return {
    put: (key, value) => db.put(key, value),
    get: (key) => db.get(key),
    append: (key, value) => db.append(key, value),
    scan: async (prefix) => {
      for await (const _ of db.scan({ prefix }));
    },
  };
}
