import type { StoreId } from '@flotilla/base';
import { type ClusterConfig, type GroupRecord, type StoreRecord, withLearners } from '@flotilla/wire';

/**
 * Read replicas (docs/internals/placement.md). No quorum depends on them, so a config changes them at once, and the group's leader
 * follows it without reporting back.
 */

export function learnerStores({ learners = [] }: GroupRecord): StoreId[] {
  return learners.map(({ storeId }) => storeId);
}

/** Returns the group with read replicas on exactly these store incarnations. New ones get new Raft IDs. */
export function placeLearners(group: GroupRecord, stores: readonly StoreRecord[]): GroupRecord {
  const kept = (group.learners ?? []).filter((place) =>
    stores.some(
      ({ storeId, incarnation }) => storeId === place.storeId && incarnation === place.storeIncarnation,
    ),
  );
  const added = stores
    .filter(({ storeId }) => !kept.some((place) => place.storeId === storeId))
    .map(({ storeId, incarnation }, at) => ({
      raftId: group.nextRaftId + at,
      storeId,
      storeIncarnation: incarnation,
    }));
  return withLearners({ ...group, nextRaftId: group.nextRaftId + added.length }, [...kept, ...added]);
}

export function withoutLearner(group: GroupRecord, storeId: StoreId): GroupRecord {
  return withLearners(
    group,
    group.learners?.filter((place) => place.storeId !== storeId),
  );
}

/**
 * Prefers the candidates without read replicas. A store with read replicas is probably remote, so it receives a
 * voter only if there is no other candidate.
 */
export function avoidLearnerStores<T extends { readonly storeId: StoreId }>(
  { groups }: ClusterConfig,
  candidates: readonly T[],
): T[] {
  const remote = new Set(groups.flatMap(learnerStores));
  const others = candidates.filter(({ storeId }) => !remote.has(storeId));
  return others.length > 0 ? others : [...candidates];
}
