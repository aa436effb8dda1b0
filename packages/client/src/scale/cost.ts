import { formatBytes } from '@flotilla/base';
import type { ClusterConfig } from '@flotilla/wire';
import { type Goal, refusal, type ScaleStatus } from './goal.ts';
import type { LayoutStore } from './layout.ts';

/** Estimates what scaling copies. It assumes that the shards have equal sizes. */

/** Disk space per byte of keys and values, which allows for merges and the log. */
const SPACE_FACTOR = 2;

export interface Cost {
  readonly copies: number;
  /** The bytes that each store receives. */
  readonly received: ReadonlyMap<string, number>;
}

export function costOf({ shards }: ClusterConfig, status: ScaleStatus, goal: Goal): Cost {
  const { groups, surplus, replacements } = goal;
  const totalBytes = status.groups.reduce((sum, { gid, bytes = 0 }) => sum + (gid === 0 ? 0 : bytes), 0);
  // Replacements run after a join and before a leave, when the groups are smallest.
  const smallestShare = 1 / (groups.length + surplus.length);
  const received = new Map<string, number>();
  const add = ({ storeId }: LayoutStore, share: number): void =>
    void received.set(storeId, (received.get(storeId) ?? 0) + Math.round(share * totalBytes));
  let movedShare = 0;
  for (const { isNew, voters } of groups) {
    const share = 1 / groups.length - (isNew ? 0 : smallestShare);
    movedShare += share;
    for (const store of voters) add(store, share);
  }
  for (const { group, to } of replacements) if (group.gid !== 0) add(to, smallestShare);
  return { copies: Math.round(movedShare * shards.length) + replacements.length, received };
}

/** Throws `RefusedError` if a store lacks the space for what it would receive. */
export function checkSpace({ received }: Cost, status: ScaleStatus, { groups }: Goal): void {
  for (const { storeId, up, diskFreeBytes } of status.stores) {
    const neededBytes = SPACE_FACTOR * (received.get(storeId) ?? 0);
    if (!up || neededBytes <= diskFreeBytes) continue;
    const existing = groups.filter(({ isNew }) => !isNew).length;
    const remedy =
      existing < groups.length ? `first move only replicas with --groups ${existing}` : 'use more stores';
    throw refusal(
      'disk-space',
      `store ${storeId} needs ${formatBytes(neededBytes)} for the data that it would receive, but has ` +
        `${formatBytes(diskFreeBytes)} free: enlarge its disk, or ${remedy}`,
    );
  }
}
