import { type ConfState, sameGroup } from '@flotilla/base';
import {
  allReplicas,
  type ClusterConfig,
  type GroupRecord,
  type ReplicaPlace,
  sameReplicas,
} from '@flotilla/wire';
import { highest } from './copies.ts';
import type { ReplicaContent, ReplicaReport, SurvivorReport } from './report.ts';

interface IntactReplica {
  readonly store: SurvivorReport;
  readonly content: ReplicaContent;
}

/** What is left of one group. */
export interface GroupRemains {
  readonly record: GroupRecord;
  /** The intact replica with the most recent log, as in an election. A read replica loses a tie. */
  readonly best: IntactReplica | undefined;
  /** The members in the config that can still vote. */
  readonly voters: readonly ReplicaPlace[];
  /** `best` has every committed entry. */
  readonly hasQuorum: boolean;
  /** The group can continue as it is, and no election can change its members or shards. */
  readonly isSettled: boolean;
  /** Any intact replica reports open transactions. An election may discard the entries that ended them in `best`. */
  readonly hasTransactions: boolean;
}

/** A config and the remains of its groups, in terms of the same shards. */
export interface AlignedRemains {
  readonly former: ClusterConfig;
  readonly remains: readonly GroupRemains[];
  /** See `RecoveryPlan`. */
  readonly committed?: readonly string[];
}

export function replicaOn(store: SurvivorReport, record: GroupRecord): ReplicaReport | undefined {
  return store.replicas.find(({ group }) => sameGroup(group, record));
}

export function remainsOf(record: GroupRecord, reports: readonly SurvivorReport[]): GroupRemains {
  const intact = reports.flatMap((store) => {
    const content = replicaOn(store, record)?.content;
    return content === undefined ? [] : [{ store, content }];
  });
  const isLearner = (store: SurvivorReport): boolean =>
    record.learners?.some(({ storeId }) => storeId === store.storeId) === true;
  const best = highest(intact, ({ store, content }) => [
    content.lastTerm,
    content.lastIndex,
    isLearner(store) ? 0 : 1,
  ]);
  const canVote = (place: ReplicaPlace): boolean => survives(place, record, reports);
  const voters = record.replicas.filter(canVote);
  const isMajority =
    voters.length * 2 > record.replicas.length && voters.some((place) => canLead(place, record, reports));
  // No survivor has created its replica yet, so a majority of them proves that nothing was committed.
  if (best === undefined)
    return { record, best, voters, hasQuorum: isMajority, isSettled: false, hasTransactions: false };
  const { confStates, members } = best.content;
  const alive = [...members, ...record.replicas].filter(canVote).map(({ raftId }) => raftId);
  const hasQuorum = isMajority && confStates.every((confState) => isQuorum(confState, alive));
  const commit = Math.max(...intact.map(({ content }) => content.commit));
  const isSettled =
    hasQuorum &&
    record.change === undefined &&
    sameReplicas(
      members,
      allReplicas(record).toSorted((left, right) => left.raftId - right.raftId),
    ) &&
    intact.every(({ content }) => content.lastStepIndex <= commit);
  const hasTransactions = intact.some(({ content }) => content.transactions !== undefined);
  return { record, best, voters, hasQuorum, isSettled, hasTransactions };
}

/**
 * Whether a replica survives. A replica that its store has yet to create has acknowledged nothing, so it survives
 * too.
 */
function survives(place: ReplicaPlace, record: GroupRecord, reports: readonly SurvivorReport[]): boolean {
  const store = reports.find(({ storeId }) => storeId === place.storeId);
  if (store?.incarnation !== place.storeIncarnation) return false;
  const replica = replicaOn(store, record);
  if (replica === undefined) return true;
  if (replica.raftId === place.raftId) return replica.content !== undefined;
  return replica.raftId !== 0 && replica.raftId < place.raftId;
}

/**
 * Whether a survivor can lead the recovered group. Only a founder can lead from a replica that is yet to be created.
 * The voters of an earlier recovery would delete their former replicas, and then wait for the snapshot of its
 * source.
 */
function canLead(place: ReplicaPlace, record: GroupRecord, reports: readonly SurvivorReport[]): boolean {
  const isPlace = (other: { readonly raftId: number } | undefined): boolean => other?.raftId === place.raftId;
  return record.founders.some(isPlace) || reports.some((store) => isPlace(replicaOn(store, record)));
}

function isQuorum({ voters, votersOutgoing }: ConfState, alive: readonly number[]): boolean {
  return [voters, votersOutgoing].every(
    (ids) => ids.length === 0 || ids.filter((id) => alive.includes(id)).length * 2 > ids.length,
  );
}
