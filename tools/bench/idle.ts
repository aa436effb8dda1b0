// Measures the CPU time, memory and traffic of idle groups on each of three stores.
//
//   npm run bench -- idle [--groups 2,1000] [--seconds 30]
import { connect, type Db } from '../../packages/client/src/index.ts';
import { Cluster } from '../../test/support/process/cluster.ts';
import { removeDirectories } from '../../test/support/process/resources.ts';
import { endAll } from '../../test/support/process/running.ts';
import type { Store } from '../../test/support/process/server.ts';
import { settled } from '../../test/support/process/shards.ts';
import { pause } from '../../test/support/process/waits.ts';
import { printLine, readOptions } from './lib/program.ts';
import { memoryMiB, metricsOf, processorMs } from './lib/vitals.ts';

const options = readOptions('Adds groups to three stores and prints the resource usage of each idle store.', {
  groups: { fallback: '2,1000', help: 'data group counts, ascending' },
  seconds: { fallback: '30', help: 'settling time after the joins, and measurement duration' },
});
const periodMs = 1_000 * Number(options.seconds);
const GROUPS_PER_JOIN = 50;

async function growTo(db: Db, count: number): Promise<void> {
  const { groups, stores } = await db.admin.config();
  const ids = stores.map(({ storeId }) => storeId);
  for (let last = groups.length; last < count; last += GROUPS_PER_JOIN) {
    const length = Math.min(GROUPS_PER_JOIN, count - last);
    await db.admin.join(Object.fromEntries(Array.from({ length }, (_, at) => [last + 1 + at, ids])));
    await settled(db);
  }
}

async function costOf(store: Store): Promise<string> {
  const before = await metricsOf(store);
  const usedMs = processorMs(store.pid);
  await pause(periodMs);
  const percent = (100 * (processorMs(store.pid) - usedMs)) / periodMs;
  const memory = memoryMiB(store);
  const after = await metricsOf(store);
  const rate = (name: string): number => Math.round((1_000 * (after(name) - before(name))) / periodMs);
  return (
    `${percent.toFixed(1)} % of a core, ${memory} MiB, ${after('flotilla_groups_quiesced')} groups quiesced, ` +
    `${rate('flotilla_peer_frames_sent_total')} frames and ${rate('flotilla_peer_sent_bytes_total')} bytes a second`
  );
}

try {
  const cluster = await Cluster.start();
  await using db = await connect({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
  for (const count of options.groups.split(',').map(Number)) {
    await growTo(db, count);
    await pause(periodMs);
    for (const cost of await Promise.all(cluster.stores.map(costOf))) printLine(`${count} groups: ${cost}`);
  }
} finally {
  await endAll();
  removeDirectories();
}
