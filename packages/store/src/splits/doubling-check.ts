import { formatBytes, IncomingData } from '@flotilla/base';
import type { AdminFailure } from '@flotilla/wire';
import { failure } from '../admin/replies.ts';
import type { ClusterView } from '../background/cluster-view.ts';
import { obstacleTo } from '../background/obstacles.ts';
import { addGrowth, SPLIT_SPACE_FACTOR, splitBytesByGroup } from '../background/space.ts';

/** What the controller's leader checks before a doubling or a single split. The groups stay correct if its view is outdated. */

/** Returns why a doubling should not start now. */
export function doublingProblem(view: ClusterView): AdminFailure | undefined {
  const obstacle = obstacleTo({ kind: 'doubling' }, view);
  if (obstacle === undefined) return undefined;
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
    'this cannot be undone',
  ].join('\n');
}

function noSpace(work: string, shortage: string): AdminFailure {
  return failure('no-space', `${work} does not fit: ${shortage}. Add disk space`);
}
