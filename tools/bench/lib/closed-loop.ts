import { Latencies } from '../../../packages/cli/src/measure/bench/latencies.ts';
import { type RandomInt, seededRandom } from '../../../packages/cli/src/measure/bench/random.ts';
import type { Measurement, Timing } from './load.ts';

/** Measures by the rules of the etcd driver. */

/** One operation. It calls `restartClock` to exclude its work so far from its latency. */
export type Step = (random: RandomInt, restartClock: () => void) => Promise<unknown>;

/** Several steps are assigned to the callers in turn. */
type Steps = Step | readonly Step[];

function stepsOfCallers(callers: number, steps: Steps): Step[] {
  const all = [steps].flat();
  return Array.from({ length: callers }, (_, at) => all[at % all.length] as Step);
}

/** A measurement that repeated the keys of the previous one would find them in the caches. */
let lastSeed = 0;

/** Unlike `flotilla bench`, ignores operations that complete after the end, and stops at the first error. */
export async function closedLoop(callers: number, timing: Timing, steps: Steps): Promise<Measurement> {
  const begin = performance.now() + timing.warmupSeconds * 1000;
  const end = begin + timing.seconds * 1000;
  const latencies = new Latencies();
  const caller = async (step: Step): Promise<number> => {
    const random = seededRandom(++lastSeed);
    let startedAt = performance.now();
    const restartClock = (): void => {
      startedAt = performance.now();
    };
    for (let count = 0; ;) {
      await step(random, restartClock);
      const now = performance.now();
      if (now > end) return count;
      if (now > begin) {
        latencies.add(now - startedAt);
        count++;
      }
      startedAt = now;
    }
  };
  const counts = await Promise.all(stepsOfCallers(callers, steps).map(caller));
  return {
    opsPerSecond: counts.reduce((sum, count) => sum + count) / timing.seconds,
    p50Ms: latencies.percentileMs(50),
    p99Ms: latencies.percentileMs(99),
    maxMs: latencies.maxMs,
    served: counts.filter((count) => count > 0).length / callers,
  };
}

/** Runs a fixed number of operations. The JIT compiler counts calls, so a fixed time would leave a slow workload uncompiled. */
export async function warmUp(callers: number, operations: number, steps: Steps): Promise<void> {
  let left = operations;
  const caller = async (step: Step): Promise<void> => {
    const random = seededRandom(++lastSeed);
    while (left-- > 0) await step(random, () => {});
  };
  await Promise.all(stepsOfCallers(callers, steps).map(caller));
}
