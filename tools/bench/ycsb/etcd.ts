import { withEtcd } from '../etcd/cluster.ts';
import { EtcdDriver, type EtcdLoad } from '../etcd/driver.ts';
import { loadOf } from '../lib/load.ts';
import { FIRST_PUT_CALLERS, isYcsb, type Plan, type System, warmupOf } from './plan.ts';
import { RECORD_BYTES } from './trace.ts';

export async function etcdSystem(plan: Plan): Promise<System> {
  const { keys, connections, timing } = plan;
  const driver = await EtcdDriver.build();
  const puts = loadOf('put', FIRST_PUT_CALLERS, keys);
  const records: EtcdLoad = { workload: 'ycsb', callers: connections, keys, valueBytes: RECORD_BYTES };
  return {
    name: `etcd ${driver.serverVersion}`,
    load: (directory) =>
      withEtcd(directory, async (cluster) => {
        await driver.fill(cluster, records);
        await driver.fill(cluster, puts);
      }),
    measure: (directory, report) =>
      withEtcd(directory, async (cluster) => {
        await driver.warmUp(cluster, { ...puts, connections: puts.callers }, warmupOf(plan, 'first puts'));
        for (const workload of plan.workloads) {
          const load = isYcsb(workload)
            ? { ...records, trace: plan.traceFile(workload) }
            : loadOf(workload, connections, keys);
          report(
            workload,
            await driver.measure(cluster, { ...load, connections }, timing, warmupOf(plan, workload)),
          );
        }
      }),
  };
}
