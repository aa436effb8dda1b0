import type { StoreId } from '@flotilla/base';
import {
  type ClusterConfig,
  clusterFormat,
  type GroupRecord,
  incomingReplica,
  NO_REPLICA,
  type ReplicaPlace,
  type ReplicaTarget,
  type StoreRecord,
} from '@flotilla/wire';
import { supports } from '@flotilla/wire/internal/versions';
import { suitableStores, votersOf } from '../placement/constraints.ts';
import { wouldLeaveRegions } from '../placement/prefix-check.ts';
import { avoidLearnerStores, learnerStores, placeLearners, withoutLearner } from './learners.ts';
import { stepsToTarget, type TargetStep } from './targets.ts';

/**
 * Decides which replicas must be replaced, and on which stores. The decision depends only on the config and
 * runs for every new one, which covers drains, stores that return with an empty disk, replica targets, and the
 * end of a previous change.
 */

/** Maximum new replicas per store at a time, to limit disk and network load. */
export const INCOMING_PER_STORE_MAX = 2;

/**
 * Maximum replacement rounds to predict. Each costs a pass over all groups, and a drain can take hundreds.
 */
const ROUNDS_AHEAD_MAX = 16;

/** The source and target stores of a replica replacement. */
export interface Replacement {
  readonly gid: number;
  readonly from: StoreId;
  readonly to: StoreId;
}

type Groups = Pick<ClusterConfig, 'groups' | 'controller'>;

/**
 * Starts the required membership changes for which there is capacity, and cancels those whose target is lost
 * or draining. A change that would copy a placed prefix out of its regions waits until the prefix has left the group.
 */
export function scheduleReplacements(config: ClusterConfig): Groups {
  const stores = storesOf(config);
  const targets = new Map(config.extensions?.replicaTargets?.map((target) => [target.gid, target]));
  const isDue = (group: GroupRecord): boolean => {
    const { gid, replicas, change } = group;
    if (change === undefined) {
      const mustChange = targets.has(gid) || replicas.some((place) => needsReplacement(stores, place));
      return mustChange && hasQuorum(stores, group);
    }
    const incoming = incomingReplica(change);
    return !change.cancelling && incoming !== undefined && needsReplacement(stores, incoming);
  };
  // The common case: most configs only record the progress of moves.
  if (!isDue(config.controller) && !config.groups.some(isDue)) return config;
  const replicaCounts = new ReplicaCounts(config, stores);
  const begin = (
    group: GroupRecord,
    outgoing: ReplicaPlace | undefined,
    target: StoreRecord | undefined,
  ): GroupRecord => {
    if (target !== undefined) {
      if (wouldLeaveRegions(config, group.gid, target.storeId)) return group;
      replicaCounts.addIncoming(target.storeId);
    }
    return beginReplacement(group, outgoing, target, config.number);
  };
  const order = (group: GroupRecord): GroupRecord => {
    if (!isDue(group)) return group;
    if (group.change !== undefined) return { ...group, change: { ...group.change, cancelling: true } };
    const step = nextTargetStep(stores, group, targets.get(group.gid));
    if (step !== undefined) return begin(group, step.remove, stores.get(step.add ?? ''));
    const outgoing = nextToReplace(stores, group);
    const target = outgoing === undefined ? undefined : chooseTarget(config, group, outgoing, replicaCounts);
    return target === undefined ? group : begin(group, outgoing, target);
  };
  const controller = order(config.controller);
  return { controller, groups: config.groups.map(order) };
}

/**
 * Recreates the read replicas of stores that lost their disks, and removes those of draining stores. A group without
 * a quorum keeps them, because a recovery may need their data.
 */
export function maintainLearners(config: ClusterConfig): ClusterConfig {
  const stores = storesOf(config);
  const isDue = (group: GroupRecord): boolean =>
    group.learners?.some((place) => needsReplacement(stores, place)) === true && hasQuorum(stores, group);
  if (!config.groups.some(isDue)) return config;
  const staying = (group: GroupRecord): StoreRecord[] =>
    config.stores.filter(({ storeId, draining }) => !draining && learnerStores(group).includes(storeId));
  return {
    ...config,
    groups: config.groups.map((group) => (isDue(group) ? placeLearners(group, staying(group)) : group)),
  };
}

/**
 * Returns the next membership change towards a group's target. Lost replicas reduce fault tolerance, so they are
 * rebuilt first if they stay, and otherwise removed first.
 */
function nextTargetStep(
  stores: ReadonlyMap<StoreId, StoreRecord>,
  group: GroupRecord,
  target: ReplicaTarget | undefined,
): TargetStep | undefined {
  if (target === undefined) return undefined;
  const lost = group.replicas.filter((place) => isLost(stores, place)).map(({ storeId }) => storeId);
  if (lost.some((storeId) => target.stores.includes(storeId))) return undefined;
  return stepsToTarget(group, { ...target, removeFirst: [...lost, ...target.removeFirst] })[0];
}

/**
 * Returns the group with an open change, which is an addition without `outgoing` and a removal without `target`. `id` is
 * the number of the config that starts it. A read replica on `target` is promoted, and keeps its data.
 */
export function beginReplacement(
  group: GroupRecord,
  outgoing: ReplicaPlace | undefined,
  target: StoreRecord | undefined,
  id: number,
): GroupRecord {
  const { nextRaftId } = group;
  const change = { id, add: NO_REPLICA, remove: outgoing?.raftId ?? 0, cancelling: false };
  if (target === undefined) return { ...group, change };
  const learner = group.learners?.find(({ storeId }) => storeId === target.storeId);
  if (learner !== undefined)
    return { ...withoutLearner(group, target.storeId), change: { ...change, add: learner } };
  const add = { raftId: nextRaftId, storeId: target.storeId, storeIncarnation: target.incarnation };
  return {
    ...group,
    nextRaftId: nextRaftId + 1,
    change: { ...change, add },
  };
}

/** The group after its change took effect. */
export function completeReplacement(group: GroupRecord): GroupRecord {
  const { change } = group;
  if (change === undefined) return group;
  const stay = group.replicas.filter((place) => place.raftId !== change.remove);
  const incoming = incomingReplica(change);
  const replicas = incoming === undefined ? stay : [...stay, incoming];
  return {
    ...group,
    replicas: replicas.sort((left, right) => left.raftId - right.raftId),
    change: undefined,
  };
}

/** Predicts the next replacements from the current config, in execution order. */
export function replacementsAhead(config: ClusterConfig): readonly Replacement[] {
  const ahead: Replacement[] = [];
  const stores = storesOf(config);
  const canProgress = (group: GroupRecord): boolean => group.change !== undefined && hasQuorum(stores, group);
  let now = config;
  for (let round = 0; round < ROUNDS_AHEAD_MAX; round++) {
    const ordered = scheduleReplacements(now);
    const open = [ordered.controller, ...ordered.groups].filter(canProgress);
    if (open.length === 0) break;
    for (const { gid, replicas, change } of open) {
      const outgoing = replicas.find((place) => place.raftId === change?.remove);
      const incoming = incomingReplica(change);
      if (outgoing === undefined || incoming === undefined || change?.cancelling === true) continue;
      ahead.push({ gid, from: outgoing.storeId, to: incoming.storeId });
    }
    const end = (group: GroupRecord): GroupRecord => {
      if (!canProgress(group)) return group;
      return group.change?.cancelling === true ? { ...group, change: undefined } : completeReplacement(group);
    };
    now = { ...now, controller: end(ordered.controller), groups: ordered.groups.map(end) };
  }
  return ahead;
}

export function hasDrainingVoters(config: ClusterConfig): boolean {
  const stores = storesOf(config);
  return [config.controller, ...config.groups].flatMap(votersOf).some((id) => stores.get(id)?.draining);
}

export function storesOf(config: ClusterConfig): ReadonlyMap<StoreId, StoreRecord> {
  return new Map(config.stores.map((store) => [store.storeId, store]));
}

/** Whether a replica must be replaced, because its store is draining or has lost its disk. */
function needsReplacement(stores: ReadonlyMap<StoreId, StoreRecord>, place: ReplicaPlace): boolean {
  return isLost(stores, place) || stores.get(place.storeId)?.draining === true;
}

export function isLost(stores: ReadonlyMap<StoreId, StoreRecord>, place: ReplicaPlace): boolean {
  return stores.get(place.storeId)?.incarnation !== place.storeIncarnation;
}

/**
 * Returns false if lost disks have left the group without a quorum. Its membership change would never finish,
 * and would block other groups from using the target store.
 */
export function hasQuorum(stores: ReadonlyMap<StoreId, StoreRecord>, { replicas }: GroupRecord): boolean {
  return replicas.filter((place) => !isLost(stores, place)).length * 2 > replicas.length;
}

/** Returns the replica to replace next. Lost replicas come first, because they reduce fault tolerance. */
function nextToReplace(
  stores: ReadonlyMap<StoreId, StoreRecord>,
  { replicas }: GroupRecord,
): ReplicaPlace | undefined {
  return (
    replicas.find((place) => isLost(stores, place)) ??
    replicas.find((place) => needsReplacement(stores, place))
  );
}

/**
 * Chooses the store for the new replica: the same store if only its disk was lost, otherwise the store with
 * the fewest replicas among `suitableStores`.
 * Returns undefined if there is no candidate or the group must wait for capacity.
 *
 * If the best store is at its concurrency limit, the next one is used, unless it already has its share.
 * Without the fallback, a down store with the fewest replicas would block all groups. Without the share
 * check, a new store would stay nearly empty.
 */
function chooseTarget(
  config: ClusterConfig,
  group: GroupRecord,
  outgoing: ReplicaPlace,
  replicaCounts: ReplicaCounts,
): StoreRecord | undefined {
  const others = group.replicas.filter((place) => place !== outgoing).map((place) => place.storeId);
  const free = config.stores.filter((store) => !store.draining && !others.includes(store.storeId));
  const same = free.find((store) => store.storeId === outgoing.storeId);
  if (same !== undefined) return replicaCounts.hasCapacity(same.storeId) ? same : undefined;
  const suitable = suitableStores(config, group.gid, votersOf(group), outgoing.storeId, free);
  const best = supports(clusterFormat(config), 'storeChoice')
    ? suitable
    : bestBeforeFormat5(config, others, suitable);
  const [least, ...next] = best.sort(
    (left, right) => replicaCounts.on(left.storeId) - replicaCounts.on(right.storeId),
  );
  if (least === undefined || replicaCounts.hasCapacity(least.storeId)) return least;
  return next.find(
    ({ storeId }) => replicaCounts.hasCapacity(storeId) && replicaCounts.on(storeId) < replicaCounts.share,
  );
}

/** Prefers stores without read replicas, and then zones that the staying voters do not use. */
function bestBeforeFormat5(config: ClusterConfig, staying: StoreId[], stores: StoreRecord[]): StoreRecord[] {
  const zones = config.stores.filter(({ storeId }) => staying.includes(storeId)).map(({ zone }) => zone);
  const local = avoidLearnerStores(config, stores);
  const apart = local.filter(({ zone }) => !zones.includes(zone));
  return apart.length > 0 ? apart : local;
}

/** Replica counts per store, including replicas being added. */
class ReplicaCounts {
  readonly #replicas = new Map<StoreId, number>();
  readonly #incoming = new Map<StoreId, number>();
  /** Mean number of replicas per non-draining store. */
  readonly share: number;

  constructor({ groups, controller }: Groups, stores: ReadonlyMap<StoreId, StoreRecord>) {
    const all = [controller, ...groups];
    const staying = [...stores.values()].filter((store) => !store.draining).length;
    this.share = all.reduce((sum, group) => sum + group.replicas.length, 0) / staying;
    for (const group of all) {
      for (const { storeId } of group.replicas) add(this.#replicas, storeId);
      if (group.change === undefined) continue;
      const { storeId } = group.change.add;
      add(this.#replicas, storeId);
      if (hasQuorum(stores, group)) add(this.#incoming, storeId);
    }
  }

  on(storeId: StoreId): number {
    return this.#replicas.get(storeId) ?? 0;
  }

  /** Returns whether the store is below its limit of concurrent new replicas. */
  hasCapacity(storeId: StoreId): boolean {
    return (this.#incoming.get(storeId) ?? 0) < INCOMING_PER_STORE_MAX;
  }

  addIncoming(storeId: StoreId): void {
    add(this.#replicas, storeId);
    add(this.#incoming, storeId);
  }
}

function add(counts: Map<StoreId, number>, storeId: StoreId): void {
  counts.set(storeId, (counts.get(storeId) ?? 0) + 1);
}
