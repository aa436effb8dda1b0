import { formatBytes, formatList, IncomingData } from '@flotilla/base';
import type { AdminFailure, ClusterConfig } from '@flotilla/wire';
import { failure } from '../admin/replies.ts';
import type { ClusterView, Reports } from '../background/cluster-view.ts';
import { obstacleTo } from '../background/obstacles.ts';
import { addGrowth, SPLIT_SPACE_FACTOR, splitBytesByGroup } from '../background/space.ts';

/** What the controller's leader checks before a doubling or a single split. The groups stay correct if its view is outdated. */

/** Returns why a doubling should not start now. */
export function doublingProblem(view: ClusterView, force: boolean): AdminFailure | undefined {
  const obstacle = obstacleTo({ kind: 'doubling' }, view);
  if (obstacle === undefined) return force ? undefined : clientProblem(view.config, view.reports);
  if (obstacle.kind === 'no-space') return noSpace('a doubling', obstacle.text);
  return failure(`${obstacle.kind}-running`, `${obstacle.text}: double the shards when it has finished`);
}

/** Returns why a requested split should not start now. */
export function splitProblem(view: ClusterView, shard: number): AdminFailure | undefined {
  const obstacle = obstacleTo({ kind: 'requested-split', shard }, view);
  return obstacle && noSpace(`the split of shard ${shard}`, obstacle.text);
}

/** States the cost of a doubling and what it achieves. */
export function doublingEstimate(view: ClusterView): string {
  const sizes = view.config.shards.map((_, shard) => view.weightOf(shard)?.bytes ?? 0);
  const total = sizes.reduce((sum, bytes) => sum + bytes, 0);
  const copies = new IncomingData();
  const disks = addGrowth(copies, view.reports, splitBytesByGroup(view));
  const space = SPLIT_SPACE_FACTOR * Math.max(0, ...disks.map((disk) => copies.bytesOf(disk)));
  return [
    `the groups rewrite ${formatBytes(total)} of keys and values; the largest shard has ${formatBytes(Math.max(0, ...sizes))}`,
    `a store needs up to ${formatBytes(space)} of free space, because each group copies one shard at a time`,
    'this cannot be undone, and protocol 1 clients can no longer connect',
  ].join('\n');
}

function noSpace(work: string, shortage: string): AdminFailure {
  return failure('no-space', `${work} does not fit: ${shortage}. Add disk space`);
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
