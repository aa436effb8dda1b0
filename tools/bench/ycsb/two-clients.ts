import { pause } from '../../../test/support/process/waits.ts';
import { type LocalCluster, stepOf } from '../compare/flotilla.ts';
import { withSecondClient } from '../compare/second-client.ts';
import { closedLoop, warmUp } from '../lib/closed-loop.ts';
import { loadOf, type Measurement } from '../lib/load.ts';
import { medianRound } from '../lib/ratios.ts';
import type { Plan, Report } from './plan.ts';

/** Measures a client alone, and then beside a second one. */

const WRITER_CALLERS = 512;
const WRITER_INTERVALS = 7;
const GREEDY_CALLERS = 2_000;
const GET_INTERVAL_MS = 500;
/** The writer's calls share batches, so the code that runs once per batch needs more of them. */
const WRITER_WARMUP_SCALE = 5;
/** Time for admission control to adapt to the second client. */
const SETTLE_SECONDS = 2;

/** The mean rate of the intervals, and the latencies of the median one. */
function combine(intervals: readonly Measurement[]): Measurement {
  const total = intervals.reduce((sum, { opsPerSecond }) => sum + opsPerSecond, 0);
  return { ...medianRound(intervals, ({ p99Ms }) => p99Ms), opsPerSecond: total / intervals.length };
}

/** A flush slows the writer for seconds, so the two cases alternate. The light client stays connected while it is silent. */
export async function measureWriter(cluster: LocalCluster, plan: Plan, report: Report): Promise<void> {
  const timing = { warmupSeconds: SETTLE_SECONDS / 2, seconds: plan.timing.seconds / 2 };
  const put = stepOf(cluster.db, loadOf('put', WRITER_CALLERS, plan.keys));
  await using light = await cluster.connect();
  const get = stepOf(light, loadOf('get', 1, 1));
  await warmUp(WRITER_CALLERS, WRITER_WARMUP_SCALE * plan.warmupOperations, put);
  const alone: Measurement[] = [];
  const beside: Measurement[] = [];
  for (let interval = 0; interval < 2 * WRITER_INTERVALS; interval++) {
    // Each case goes first in every second pair.
    const isBeside = (interval + 1) % 4 >= 2;
    const [writer] = await Promise.all([
      closedLoop(WRITER_CALLERS, timing, put),
      isBeside && closedLoop(1, timing, (...args) => Promise.all([get(...args), pause(GET_INTERVAL_MS)])),
    ]);
    (isBeside ? beside : alone).push(writer);
  }
  report('writer alone', combine(alone));
  report('writer beside light', combine(beside));
}

export async function measureLight(cluster: LocalCluster, plan: Plan, report: Report): Promise<void> {
  const timing = { ...plan.timing, warmupSeconds: SETTLE_SECONDS };
  await using light = await cluster.connect();
  const put = stepOf(light, loadOf('put', 1, plan.keys));
  report('light alone', await closedLoop(1, timing, put));
  const greedy = loadOf('put', GREEDY_CALLERS, plan.keys);
  const [beside] = await withSecondClient(cluster, greedy, timing, () => closedLoop(1, timing, put));
  report('light beside greedy', beside);
}
