import { formatBytes, formatList, type StoreId } from '@flotilla/base';
import { hostTuning } from '@flotilla/host';
import type { AdminFailure, ClusterConfig } from '@flotilla/wire';
import { RESTORE_IN_PROGRESS } from '../admin/findings/restore.ts';
import { shardReports } from '../admin/moves/move-plan.ts';
import { failure } from '../admin/replies.ts';
import type { StoreReport } from '../admin/status/report.ts';

/** What the controller's leader checks before a doubling or a single split. The groups stay correct if these reports are outdated. */

type Reports = ReadonlyMap<StoreId, StoreReport>;

/** Bytes on disk per byte of keys and values, allowing for headers and for records that await a merge. */
const STORED_PER_BYTE = 3;

/** Returns why a doubling should not start now. */
export function doublingProblem(
  config: ClusterConfig,
  reports: Reports,
  force: boolean,
): AdminFailure | undefined {
  const all = [...reports.values()];
  if (all.some(({ vitals }) => vitals.conditions.some(({ what }) => what === RESTORE_IN_PROGRESS)))
    return failure('restore-running', 'a restore is in progress: double the shards when it has finished');
  if (all.some(({ hasBackup }) => hasBackup))
    return failure('backup-running', 'a backup is in progress: double the shards when it has finished');
  return (
    spaceProblem('a doubling', spaceNeeded(config, reports), reports) ??
    (force ? undefined : clientProblem(config, reports))
  );
}

/** Returns why the split of one shard should not start now. */
export function splitProblem(
  config: ClusterConfig,
  reports: Reports,
  shard: number,
): AdminFailure | undefined {
  return spaceProblem(`the split of shard ${shard}`, spaceNeeded(config, reports, shard), reports);
}

/** States the cost of a doubling and what it achieves. */
export function doublingEstimate(config: ClusterConfig, reports: Reports): string {
  const sizes = [...shardReports(reports).values()].map(({ bytes }) => bytes);
  const total = sizes.reduce((sum, bytes) => sum + bytes, 0);
  const space = Math.max(0, ...spaceNeeded(config, reports).values());
  return [
    `the groups rewrite ${formatBytes(total)} of keys and values; the largest shard has ${formatBytes(Math.max(0, ...sizes))}`,
    `a store needs up to ${formatBytes(space)} of free space, because each group copies one shard at a time`,
    'this cannot be undone, and protocol 1 clients can no longer connect',
  ].join('\n');
}

/** Returns the space for a second copy of the largest shard of each of a store's groups, or of `only` one shard. */
function spaceNeeded(
  { shards }: ClusterConfig,
  reports: Reports,
  only?: number,
): ReadonlyMap<StoreId, number> {
  const largest = new Map<number | undefined, number>();
  for (const { shard, bytes } of shardReports(reports).values()) {
    if (only !== undefined && shard !== only) continue;
    const gid = shards[shard]?.owner;
    largest.set(gid, Math.max(largest.get(gid) ?? 0, bytes));
  }
  return new Map(
    [...reports].map(([storeId, { replicas }]) => [
      storeId,
      STORED_PER_BYTE * replicas.reduce((sum, { gid }) => sum + (largest.get(gid) ?? 0), 0),
    ]),
  );
}

function spaceProblem(
  work: string,
  needs: ReadonlyMap<StoreId, number>,
  reports: Reports,
): AdminFailure | undefined {
  for (const [storeId, { vitals }] of reports) {
    const needed = needs.get(storeId) ?? 0;
    if (needed === 0 || vitals.diskFreeBytes - needed >= hostTuning.diskLowBytes) continue;
    const what = `store ${storeId} has only ${formatBytes(vitals.diskFreeBytes)} free`;
    return failure(
      'no-space',
      `${what}, and ${work} needs ${formatBytes(needed)} beyond a reserve of ${formatBytes(hostTuning.diskLowBytes)}: add disk space`,
    );
  }
  return undefined;
}

function clientProblem({ stores, depth }: ClusterConfig, reports: Reports): AdminFailure | undefined {
  // The first doubling has excluded them.
  if (depth !== undefined) return undefined;
  const clients = [...reports].flatMap(([storeId, { oldClients = [] }]) =>
    oldClients.map((address) => `${address} at ${storeId}`),
  );
  if (clients.length > 0) {
    const what = `protocol 1 clients cannot use a doubled cluster, and some are connected (${formatList(clients)})`;
    return failure('old-clients', `${what}: update their client library, or disconnect them with --force`);
  }
  const silent = stores.map(({ storeId }) => storeId).filter((storeId) => !reports.has(storeId));
  if (silent.length === 0) return undefined;
  const what = `${formatList(silent)} did not answer, and may serve protocol 1 clients, which cannot use a doubled cluster`;
  return failure('store-down', `${what}: try again when all stores are up, or use --force`);
}
