// Reports throughput, memory, elections and the longest event loop stall of the stores at intervals under
// sustained full load.
//
//   node tools/bootstrap.mjs tools/bench/soak.ts [--seconds 600] [--step 30] [--callers 512] [--workload put]

import { runLoad } from '../../packages/cli/src/bench/load.ts';
import { type BenchTarget, Operations } from '../../packages/cli/src/bench/operations.ts';
import { seededRandom } from '../../packages/cli/src/bench/random.ts';
import { workloads } from '../../packages/cli/src/bench/workloads.ts';
import { connect } from '../../packages/client/src/index.ts';
import { LOOP_SAMPLE_MS } from '../../packages/server/src/metrics/process-metrics.ts';
import { Cluster, type DevStore } from '../../test/process/harness/cluster.ts';
import { removeDirectories } from '../../test/process/harness/resources.ts';
import { endAll } from '../../test/process/harness/running.ts';
import { targetOf } from './db-target.ts';
import { printLine, readOptions } from './program.ts';
import { leaseShareText, memoryMiB, metricsOf } from './vitals.ts';

const options = readOptions(
  'Loads a cluster fully, and prints rate, memory, stalls and elections of its stores over time.',
  {
    seconds: { fallback: '600', help: 'length of the run' },
    step: { fallback: '30', help: 'reporting interval in seconds' },
    callers: { fallback: '512', help: 'operations in flight' },
    workload: { fallback: 'put', help: 'a workload of `flotilla bench`' },
  },
);

interface StoreStats {
  readonly memoryMiB: number;
  /** Maximum timer delay since the last sample, including time spent waiting for a CPU. */
  readonly stallMs: number;
  /** Totals since the store started. */
  readonly elections: number;
  readonly suspicions: number;
}

async function statsOf(store: DevStore): Promise<StoreStats> {
  const sum = await metricsOf(store);
  return {
    memoryMiB: memoryMiB(store),
    stallMs: Math.round(1000 * sum('nodejs_eventloop_lag_max_seconds')) - LOOP_SAMPLE_MS,
    elections: sum('flotilla_elections_won_total'),
    suspicions: sum('flotilla_peer_suspicions_total'),
  };
}

async function soak({ stores }: Cluster, target: BenchTarget, operations: Operations): Promise<void> {
  const plan = {
    callers: Number(options.callers),
    rate: undefined,
    seconds: Number(options.step),
    warmupSeconds: 0,
  };
  await operations.preload(target, seededRandom(7));
  let stats = await Promise.all(stores.map(statsOf));
  const each = (field: keyof StoreStats): number[] => stats.map((store) => store[field]);
  const total = (field: keyof StoreStats): number => each(field).reduce((sum, count) => sum + count);
  const before = { elections: total('elections'), suspicions: total('suspicions') };
  for (let second = plan.seconds; second <= Number(options.seconds); second += plan.seconds) {
    const load = await runLoad(plan, operations, [target]);
    stats = await Promise.all(stores.map(statsOf));
    printLine(
      `${second} s: ${Math.round(load.operations / load.seconds)}/s, p99 ${load.latencies.percentileMs(99)} ms, ` +
        `${load.errors} errors; memory ${each('memoryMiB').join(', ')} MiB; longest stalls ${each('stallMs').join(', ')} ms; ` +
        `so far ${total('elections') - before.elections} elections, ${total('suspicions') - before.suspicions} suspicions`,
    );
  }
  printLine(await leaseShareText(stores));
}

const workload = Object.entries(workloads).find(([name]) => name === options.workload)?.[1];
if (workload === undefined) throw new Error(`--workload: there is none called "${options.workload}"`);
try {
  const cluster = await Cluster.start();
  await using db = await connect({ endpoints: [...cluster.endpoints], timeoutMs: 60_000 });
  const { distribution } = workload;
  await soak(
    cluster,
    targetOf(db),
    new Operations({ workload, distribution, keys: 100_000, valueBytes: 128 }),
  );
} finally {
  await endAll();
  removeDirectories();
}
