import { IncomingData, type StoreDisk, type StoreId } from '@flotilla/base';
import type { GroupRecord } from '@flotilla/wire';
import type { ClusterView, Reports } from './cluster-view.ts';

/** The free space that background work needs, apart from moves. Each function describes a disk that lacks it. */

/** Disk space per byte of keys and values. A split allows for headers and for records that await a merge. */
export const SPLIT_SPACE_FACTOR = 3;
/** A recall allows for the log and for merges. */
export const RECALL_SPACE_FACTOR = 1.25;

/** The size of the largest shard of each group, or of `only` one shard. A group copies one shard at a time. */
export function splitBytesByGroup(view: ClusterView, only?: number): ReadonlyMap<number, number> {
  const largest = new Map<number, number>();
  for (const [shard, { owner }] of view.config.shards.entries()) {
    if (only === undefined || shard === only)
      largest.set(owner, Math.max(largest.get(owner) ?? 0, view.weightOf(shard)?.bytes ?? 0));
  }
  return largest;
}

/** Adds the data that each group writes to the disks of all its replicas, and returns the disks that receive any. */
export function addGrowth(
  incoming: IncomingData,
  reports: Reports,
  bytesByGroup: ReadonlyMap<number, number>,
): StoreDisk[] {
  return [...reports].flatMap(([storeId, { vitals, replicas }]) => {
    const bytes = replicas.reduce((sum, { gid }) => sum + (bytesByGroup.get(gid) ?? 0), 0);
    if (bytes === 0) return [];
    const disk = { ...vitals, storeId };
    incoming.add(disk, bytes);
    return disk;
  });
}

export function growthShortage(
  incoming: IncomingData,
  reports: Reports,
  bytesByGroup: ReadonlyMap<number, number>,
): string | undefined {
  const full = addGrowth(incoming, reports, bytesByGroup).find((disk) => !incoming.hasRoom(disk));
  return full && incoming.noRoomText(full);
}

/** `bytes` is the size of the group. Stores that have not reported are not checked. */
export function replicaShortage(
  reports: Reports,
  group: GroupRecord,
  bytes: number,
  added: readonly StoreId[],
): string | undefined {
  const incoming = new IncomingData();
  const copyingTo = group.change?.cancelling === false ? group.change.add.storeId : undefined;
  for (const storeId of added) {
    const report = reports.get(storeId);
    // A copy in progress has already used some of the space that it needs.
    if (report === undefined || storeId === copyingTo) continue;
    // A replacement in place deletes the old replica first.
    if (group.replicas.some((place) => place.storeId === storeId)) continue;
    const disk = { ...report.vitals, storeId };
    // A read replica is promoted with its data.
    incoming.add(disk, group.learners?.some((place) => place.storeId === storeId) ? 0 : bytes);
    if (!incoming.hasRoom(disk)) return incoming.noRoomText(disk);
  }
  return undefined;
}
