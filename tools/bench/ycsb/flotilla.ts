import { readFileSync } from 'node:fs';
import { randomValue } from '../../../packages/cli/src/bench/random.ts';
import type { Db } from '../../../packages/client/src/index.ts';
import type { Checkout } from '../../../test/support/process/checkout.ts';
import { layout } from '../compare/cases.ts';
import { fill, fillAndCompact, type LocalCluster, stepOf, withCluster } from '../compare/flotilla.ts';
import type { Records } from '../compare/records.ts';
import { closedLoop, type Step, warmUp } from '../lib/closed-loop.ts';
import { loadOf } from '../lib/load.ts';
import {
  FIRST_PUT_CALLERS,
  isYcsb,
  type Plan,
  type Report,
  type System,
  type Workload,
  warmupOf,
} from './plan.ts';
import { Replay } from './replay.ts';
import { RECORD_BYTES, recordKey } from './trace.ts';
import { measureLight, measureWriter } from './two-clients.ts';

const records: Records = {
  name: 'ycsb',
  keyAt: recordKey,
  valueAt: () => randomValue(RECORD_BYTES),
};

/** Gives each caller its own client, so that no two calls share a request. */
function stepsOf(clients: readonly Db[], workload: Workload, plan: Plan): Step[] {
  if (!isYcsb(workload)) return clients.map((db) => stepOf(db, loadOf(workload, 1, plan.keys)));
  const replay = new Replay(JSON.parse(readFileSync(plan.traceFile(workload), 'utf8')), plan.keys);
  return clients.map((db) => () => replay.next(db));
}

async function measureWorkloads(cluster: LocalCluster, plan: Plan, report: Report): Promise<void> {
  await using opened = new AsyncDisposableStack();
  const clients: Db[] = [];
  while (clients.length < plan.connections) clients.push(opened.use(await cluster.connect()));
  // All clients take part, because a client's first write to a shard also opens a session.
  const puts = stepsOf(clients, 'put', plan);
  const anyPut: Step = (random, restartClock) => (puts[random(puts.length)] as Step)(random, restartClock);
  await warmUp(FIRST_PUT_CALLERS, warmupOf(plan, 'first puts'), anyPut);
  for (const workload of plan.workloads) {
    const steps = stepsOf(clients, workload, plan);
    await warmUp(plan.connections, warmupOf(plan, workload), steps);
    report(workload, await closedLoop(plan.connections, plan.timing, steps));
  }
}

export function flotillaSystem(name: string, checkout: Checkout, plan: Plan): System {
  const data = loadOf('put', 1, plan.keys);
  return {
    name,
    load: (directory) =>
      withCluster(checkout, directory, layout, async (cluster) => {
        await fill(cluster.db, data, records);
        await fillAndCompact(cluster, data);
      }),
    measure: (directory, report) =>
      withCluster(checkout, directory, layout, async (cluster) => {
        await measureWorkloads(cluster, plan, report);
        if (plan.writer) await measureWriter(cluster, plan, report);
        if (plan.light) await measureLight(cluster, plan, report);
      }),
  };
}
