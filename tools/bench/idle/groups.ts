import { connect, type Db } from '../../../packages/client/src/index.ts';
import { Cluster } from '../../../test/support/process/cluster.ts';
import type { Store } from '../../../test/support/process/server.ts';
import { settled } from '../../../test/support/process/shards.ts';
import { pause } from '../../../test/support/process/waits.ts';
import { printLine } from '../lib/program.ts';
import { memoryMiB, metricsOf, processorMs } from '../lib/vitals.ts';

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

async function costOf(store: Store, periodMs: number): Promise<string> {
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

/** Grows three stores to each of these numbers of groups, and prints the CPU time, memory and traffic of each idle store. */
export async function measureIdleGroups(counts: readonly number[], periodMs: number): Promise<void> {
  const cluster = await Cluster.start();
  await using db = await connect({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
  for (const count of counts) {
    await growTo(db, count);
    await pause(periodMs);
    const costs = await Promise.all(cluster.stores.map((store) => costOf(store, periodMs)));
    for (const cost of costs) printLine(`${count} groups: ${cost}`);
  }
}
