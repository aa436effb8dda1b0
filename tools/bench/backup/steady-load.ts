import { randomValue, seededRandom } from '../../../packages/cli/src/measure/bench/random.ts';
import type { Db } from '../../../packages/client/src/index.ts';
import { atRate } from '../lib/open-loop.ts';
import { type DataSet, VALUE_BYTES } from './data-set.ts';

/** Runs `work` while gets and puts alternate at a fixed rate. A failed operation fails the measurement. */
export async function underLoad<T>(
  db: Db,
  { keys, changing }: DataSet,
  rate: number,
  work: () => Promise<T>,
): Promise<{ readonly result: T; readonly p99Ms: number }> {
  const random = seededRandom(Math.floor(performance.now()));
  const operate = (number: number): Promise<unknown> =>
    number % 2 === 0
      ? db.get(keys[random(keys.length)] as string)
      : db.put(changing[random(changing.length)] as string, randomValue(VALUE_BYTES));
  const { result, p99Ms, failures } = await atRate(rate, operate, work);
  if (failures.length > 0) throw failures[0];
  return { result, p99Ms };
}
