import { Latencies } from '../../../packages/cli/src/bench/latencies.ts';
import { seededRandom } from '../../../packages/cli/src/bench/random.ts';
import type { Db } from '../../../packages/client/src/index.ts';
import { pause } from '../../../test/process/harness/waits.ts';
import { type DataSet, randomValue } from './data-set.ts';

/**
 * Runs `work` while gets and puts alternate at a fixed rate. Latency counts from an operation's scheduled start, so a
 * pause of the cluster counts for all operations that it delays. A failed operation fails the measurement.
 */
export async function underLoad<T>(
  db: Db,
  { keys, changing }: DataSet,
  rate: number,
  work: () => Promise<T>,
): Promise<{ readonly result: T; readonly p99Ms: number }> {
  const random = seededRandom(Math.floor(performance.now()));
  const latencies = new Latencies();
  const pending = new Set<Promise<unknown>>();
  const failures: unknown[] = [];
  const start = (number: number, dueAt: number): void => {
    const call =
      number % 2 === 0
        ? db.get(keys[random(keys.length)] as string)
        : db.put(changing[random(changing.length)] as string, randomValue());
    const done = call
      .then(
        () => latencies.add(performance.now() - dueAt),
        (error) => failures.push(error),
      )
      .finally(() => pending.delete(done));
    pending.add(done);
  };
  const ended = new AbortController();
  const generate = async (): Promise<void> => {
    const begin = performance.now();
    for (let number = 0; !ended.signal.aborted; number++) {
      const dueAt = begin + (number * 1000) / rate;
      while (performance.now() < dueAt) await pause(1);
      start(number, dueAt);
    }
    await Promise.all(pending);
  };
  const [result] = await Promise.all([work().finally(() => ended.abort()), generate()]);
  if (failures.length > 0) throw failures[0];
  return { result, p99Ms: latencies.percentileMs(99) };
}
