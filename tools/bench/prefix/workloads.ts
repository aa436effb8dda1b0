import { randomValue, seededRandom } from '../../../packages/cli/src/measure/bench/random.ts';
import type { Db } from '../../../packages/client/src/index.ts';
import { expectRecords, type Records } from '../compare/records.ts';
import type { Operation } from '../slices/generator.ts';

export const CALLERS = { transaction: 4, watch: 4, scan10: 16, scan100: 16 } as const;
export type Workload = keyof typeof CALLERS;

const VALUE_BYTES = 128;

function keyAt(number: number): string {
  return `item/${String(number).padStart(10, '0')}`;
}

/** The keys have no hash tag, so a prefix can have records in every shard. */
export const records: Records = { name: 'prefix', keyAt, valueAt: () => randomValue(VALUE_BYTES) };

async function readAll(scan: AsyncIterable<unknown>, expected: number): Promise<void> {
  let found = 0;
  for await (const _ of scan) found++;
  expectRecords(found, expected);
}

/** The operations use the first `keys` records, a multiple of 100. */
export function operationsOn(db: Db, keys: number): Record<Workload, Operation> {
  const random = seededRandom(1);
  const prefixOf = (digits: number): string => keyAt(random(keys)).slice(0, -digits);
  let transactions = 0;
  return {
    transaction() {
      // Concurrent transactions take different prefixes, so they do not conflict.
      const key = keyAt((10 * transactions++) % keys);
      return db.transaction(async (tx) => {
        await readAll(tx.scan({ prefix: key.slice(0, -1) }), 10);
        tx.put(key, randomValue(VALUE_BYTES));
      });
    },
    async watch() {
      const end = new AbortController();
      await db.watch({ prefix: prefixOf(1), signal: end.signal }).ready;
      end.abort();
    },
    scan10: () => readAll(db.scan({ prefix: prefixOf(1) }), 10),
    scan100: () => readAll(db.scan({ prefix: prefixOf(2) }), 100),
  };
}
