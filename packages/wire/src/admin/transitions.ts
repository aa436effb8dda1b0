import { GID_MAX, type StoreId } from '@flotilla/base';
import type { ControlValue } from '@flotilla/ports';
import { count, fields, finiteNumber, list, oneOf, text } from '../control-fields.ts';

/** The recent Raft role transitions of a store's replicas, for troubleshooting. */

export const raftRoles = ['follower', 'pre-candidate', 'candidate', 'leader'] as const;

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

function transition(value: ControlValue, where: string): Transition {
  const found = fields(value, where);
  return {
    atMs: finiteNumber(found.atMs, `${where}.atMs`),
    role: oneOf(found.role, `${where}.role`, raftRoles),
    term: count(found.term, `${where}.term`),
    leaderId: count(found.leaderId, `${where}.leaderId`),
    lastIndex: count(found.lastIndex, `${where}.lastIndex`),
    commitIndex: count(found.commitIndex, `${where}.commitIndex`),
  };
}

function replica(value: ControlValue, where: string): ReplicaTransitions {
  const found = fields(value, where);
  return {
    gid: count(found.gid, `${where}.gid`, GID_MAX),
    incarnation: count(found.incarnation, `${where}.incarnation`),
    raftId: count(found.raftId, `${where}.raftId`),
    transitions: list(found.transitions, `${where}.transitions`, TRANSITIONS_MAX, transition),
  };
}

/** Client side: the result of `transitions`. */
export function readTransitionsPage(value: ControlValue): TransitionsPage {
  const page = fields(value, 'result');
  return {
    replicas: list(page.replicas, 'result.replicas', TRANSITION_REPLICAS_PER_PAGE, replica),
    next: text(page.next, 'result.next'),
  };
}
