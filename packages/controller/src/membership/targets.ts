import type { StoreId } from '@flotilla/base';
import type { ClusterConfig, GroupRecord, ReplicaPlace, ReplicaTarget } from '@flotilla/wire';

/** A target names the stores on which a group is to run. The group reaches it by one membership change at a time. */

/**
 * One membership change towards a group's target. With both fields it is a replacement; with one, an addition or a
 * removal.
 */
export interface TargetStep {
  readonly add: StoreId | undefined;
  readonly remove: ReplicaPlace | undefined;
}

export function targetOf({ extensions }: ClusterConfig, gid: number): ReplicaTarget | undefined {
  return extensions?.replicaTargets?.find((target) => target.gid === gid);
}

/** The stores on which the group runs once it has reached its target, if it has one. */
export function intendedStores(config: ClusterConfig, { gid, replicas }: GroupRecord): readonly StoreId[] {
  return targetOf(config, gid)?.stores ?? replicas.map(({ storeId }) => storeId);
}

/** Returns all targets, with that of `gid` replaced or removed. */
export function withTarget(
  { extensions }: ClusterConfig,
  gid: number,
  target: ReplicaTarget | undefined,
): readonly ReplicaTarget[] {
  const others = (extensions?.replicaTargets ?? []).filter((each) => each.gid !== gid);
  return target === undefined ? others : [...others, target].sort((left, right) => left.gid - right.gid);
}

/** Replacements come first, so the number of voters moves straight from the old count to the new one. */
export function stepsToTarget(
  { replicas }: GroupRecord,
  { stores, removeFirst }: ReplicaTarget,
): TargetStep[] {
  const missing = stores.filter((storeId) => !replicas.some((place) => place.storeId === storeId));
  const rank = ({ storeId }: ReplicaPlace): number => (removeFirst.includes(storeId) ? 0 : 1);
  const surplus = replicas
    .filter(({ storeId }) => !stores.includes(storeId))
    .sort((left, right) => rank(left) - rank(right));
  const length = Math.max(missing.length, surplus.length);
  return Array.from({ length }, (_, at) => ({ add: missing[at], remove: surplus[at] }));
}

/**
 * Drops the targets that are reached, whose group is gone, or that name a draining or forgotten store. A target
 * outlives an open change, because a cancellation may come too late.
 */
export function openTargets(config: ClusterConfig): readonly ReplicaTarget[] | undefined {
  const isUsable = (storeId: StoreId): boolean =>
    config.stores.some((store) => store.storeId === storeId && !store.draining);
  const open = config.extensions?.replicaTargets?.filter((target) => {
    const group = groupOf(config, target.gid);
    if (group === undefined || !target.stores.every(isUsable)) return false;
    return group.change !== undefined || stepsToTarget(group, target).length > 0;
  });
  return open?.length === 0 ? undefined : open;
}

/** Returns the record of a group. ID 0 returns the controller group. */
export function groupOf(config: ClusterConfig, gid: number): GroupRecord | undefined {
  return gid === 0 ? config.controller : config.groups.find((group) => group.gid === gid);
}

/** `add s4`, `remove s1` or `replace s1 by s4`. */
export function stepText({ add, remove }: TargetStep): string {
  if (remove === undefined) return `add ${add}`;
  return add === undefined ? `remove ${remove.storeId}` : `replace ${remove.storeId} by ${add}`;
}
