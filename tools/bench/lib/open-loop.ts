import { Latencies } from '../../../packages/cli/src/measure/bench/latencies.ts';
import { pause } from '../../../test/support/process/waits.ts';

/**
 * Runs `work` while operations start at a fixed rate. Latency counts from an operation's scheduled start, so a pause of
 * the cluster counts for all operations that it delays.
 */
export async function atRate<T>(
  rate: number,
  operate: (number: number) => Promise<unknown>,
  work: () => Promise<T>,
): Promise<{ readonly result: T; readonly p99Ms: number; readonly failures: readonly unknown[] }> {
  const latencies = new Latencies();
  const pending = new Set<Promise<unknown>>();
  const failures: unknown[] = [];
  const start = (number: number, dueAt: number): void => {
    const done = operate(number)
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
    for (let number = 0; !ended.signal.aborted; await pause(1)) {
      const due = ((performance.now() - begin) * rate) / 1000;
      for (; number < due; number++) start(number, begin + (number * 1000) / rate);
    }
    await Promise.all(pending);
  };
  const [result] = await Promise.all([work().finally(() => ended.abort()), generate()]);
  return { result, p99Ms: latencies.percentileMs(99), failures };
}
