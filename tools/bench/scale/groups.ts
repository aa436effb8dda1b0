import { benchKey } from '../../../packages/cli/src/measure/bench/operations.ts';
import { randomValue, seededRandom } from '../../../packages/cli/src/measure/bench/random.ts';
import type { Checkout } from '../../../test/support/process/checkout.ts';
import { pause } from '../../../test/support/process/waits.ts';
import { fill, measure } from '../compare/flotilla.ts';
import { loadOf, type Timing } from '../lib/load.ts';
import { atRate } from '../lib/open-loop.ts';
import { processorMs } from '../lib/vitals.ts';
import { layout, withScratchCluster } from './data-sets.ts';

/** What more groups and more stores cost. Both overwrite random keys. */

export const CALLERS = 512;
const REPLICAS = 3;
/** Low enough for nine stores and their client on two cores. */
export const PUTS_PER_STORE = 500;

/** A new store needs a long warm-up to compile its code. */
function stretched({ seconds, warmupSeconds }: Timing): Timing {
  return { seconds: 1.5 * seconds, warmupSeconds: 4 * warmupSeconds };
}

/** Puts per second on three stores, with the placement of `flotilla dev`. */
export function putRate(checkout: Checkout, groups: number, keys: number, timing: Timing): Promise<number> {
  const load = loadOf('put', CALLERS, keys);
  return withScratchCluster(checkout, { ...layout, devGroups: groups }, async (cluster) => {
    await fill(cluster.db, load);
    return (await measure(cluster, load, stretched(timing))).opsPerSecond;
  });
}

/** Microseconds of CPU time per put and replica. Each store has three replicas, leads one and gets the same load. */
export function replicaCost(
  checkout: Checkout,
  stores: number,
  keys: number,
  timing: Timing,
): Promise<number> {
  const { seconds, warmupSeconds } = stretched(timing);
  const load = loadOf('put', CALLERS, keys);
  return withScratchCluster(checkout, { stores, shards: 8 * stores, groups: stores }, async (cluster) => {
    await fill(cluster.db, load);
    const random = seededRandom(1);
    let puts = 0;
    const put = (): Promise<unknown> =>
      cluster.db.put(benchKey(random(keys)), randomValue(load.valueBytes)).then(() => puts++);
    const usedMs = (): number => cluster.stores.reduce((sum, { pid }) => sum + processorMs(pid), 0);
    const { result, failures } = await atRate(PUTS_PER_STORE * stores, put, async () => {
      await pause(1_000 * warmupSeconds);
      const [putsBefore, msBefore] = [puts, usedMs()];
      await pause(1_000 * seconds);
      return (1_000 * (usedMs() - msBefore)) / (REPLICAS * (puts - putsBefore));
    });
    if (failures.length > 0) throw failures[0];
    return result;
  });
}
