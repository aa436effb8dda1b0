import type { StoreId } from '@flotilla/base';
import type { ControlValue } from '@flotilla/ports';
import { count, enumOf, finiteNumber, groupId, listOf, record, resultOf, text } from '../control-fields.ts';

/** The recent Raft role transitions of a store's replicas, for troubleshooting. */

const raftRoles = ['follower', 'pre-candidate', 'candidate', 'leader'] as const;

export type Transition = {
  /** The store's wall clock, in ms since the Unix epoch. */
  readonly atMs: number;
  readonly role: (typeof raftRoles)[number];
  readonly term: number;
  /** Raft id of the replica that it followed; 0 if it knew no leader. */
  readonly leaderId: number;
  readonly lastIndex: number;
  readonly commitIndex: number;
};

export type ReplicaTransitions = {
  readonly gid: number;
  readonly incarnation: number;
  readonly raftId: number;
  /** The newest ones since the store was started, oldest first. */
  readonly transitions: readonly Transition[];
};

export type TransitionsParams = { readonly store: StoreId; readonly after: string };

/** One page of a store's replicas. Request the next with `after: next`. */
export type TransitionsPage = { readonly replicas: readonly ReplicaTransitions[]; readonly next: string };

/** Transitions retained per replica; enough for several elections. */
export const TRANSITIONS_MAX = 32;
/** At about 400 values per replica, a page stays below the element limit of control values. */
export const TRANSITION_REPLICAS_PER_PAGE = 8;

const transition = record<Transition>({
  atMs: finiteNumber,
  role: enumOf(raftRoles),
  term: count,
  leaderId: count,
  lastIndex: count,
  commitIndex: count,
});

const replica = record<ReplicaTransitions>({
  gid: groupId,
  incarnation: count,
  raftId: count,
  transitions: listOf(TRANSITIONS_MAX, transition),
});

export const readTransitionsPage: (value: ControlValue) => TransitionsPage = resultOf<TransitionsPage>({
  replicas: listOf(TRANSITION_REPLICAS_PER_PAGE, replica),
  next: text,
});
