import { incomingReplica, NO_REPLICA, type ReplicaPlace } from '@flotilla/wire';
import type { MemberRequest, MemberView, Roster } from '../formats.ts';
import { MEMBERS_MAX } from '../limits.ts';

export type MemberAnswer =
  | { readonly kind: 'done' | 'unknown-member' }
  /** `pending`: this request is being carried out. `busy`: another one is. */
  | { readonly kind: 'pending' | 'busy'; readonly changeId: number }
  | { readonly kind: 'refused'; readonly why: string };

interface Decision {
  readonly answer: MemberAnswer;
  readonly roster?: Roster;
}

const DONE: MemberAnswer = { kind: 'done' };

export function initialRoster(founders: readonly ReplicaPlace[]): Roster {
  return { founders, lastRaftId: founders.length, change: undefined };
}

/** Applies a request. It only orders a change, which the leader's `MemberDriver` then carries out. */
export function decideRequest(view: MemberView, request: MemberRequest): Decision {
  const { roster } = view;
  if (request.kind === 'add') return decideAddition(view, request);
  if (request.kind === 'remove') return decideRemoval(view, request.id);
  if (roster.change?.id !== request.changeId) return { answer: DONE };
  const change = request.kind === 'cancel' ? { ...roster.change, cancelling: true } : undefined;
  return { answer: DONE, roster: { ...roster, change } };
}

function decideAddition(
  { logIndex, members, roster }: MemberView,
  { id, incarnation, isEmpty }: Extract<MemberRequest, { kind: 'add' }>,
): Decision {
  if (roster.change !== undefined) {
    const { add, id: changeId } = roster.change;
    const isSame = add.storeId === id && add.storeIncarnation === incarnation;
    return { answer: { kind: isSame ? 'pending' : 'busy', changeId } };
  }
  const former = members.find(({ storeId }) => storeId === id);
  if (former?.storeIncarnation === incarnation) return { answer: DONE };
  if (!isEmpty) return refused(`node ${id} was a member before: open it with an empty data directory`);
  if (former === undefined && members.length >= MEMBERS_MAX)
    return refused(`a cluster has at most ${MEMBERS_MAX} members: remove one first`);
  // A node that has lost its disk gets a new Raft ID, so it cannot vote twice in one term.
  const raftId = roster.lastRaftId + 1;
  const add = { raftId, storeId: id, storeIncarnation: incarnation };
  const change = { id: logIndex, add, remove: former?.raftId ?? 0, cancelling: false };
  return {
    answer: { kind: 'pending', changeId: logIndex },
    roster: { ...roster, lastRaftId: raftId, change },
  };
}

function decideRemoval({ logIndex, members, roster }: MemberView, id: string): Decision {
  const member = members.find(({ storeId }) => storeId === id);
  if (roster.change !== undefined) {
    const isSame = incomingReplica(roster.change) === undefined && roster.change.remove === member?.raftId;
    return { answer: { kind: isSame ? 'pending' : 'busy', changeId: roster.change.id } };
  }
  if (member === undefined) return { answer: { kind: 'unknown-member' } };
  if (members.length === 1) return refused(`node ${id} is the last member: add another one first`);
  const change = { id: logIndex, add: NO_REPLICA, remove: member.raftId, cancelling: false };
  return { answer: { kind: 'pending', changeId: logIndex }, roster: { ...roster, change } };
}

function refused(why: string): Decision {
  return { answer: { kind: 'refused', why } };
}

/** The members, and the replica that is about to become one. */
export function placesOf({ members, roster }: MemberView): readonly ReplicaPlace[] {
  const incoming = incomingReplica(roster.change);
  const isListed = incoming === undefined || members.some(({ raftId }) => raftId === incoming.raftId);
  return isListed ? members : [...members, incoming];
}

/** Whether the view proves that the replica has left for good, and that the others no longer need its vote. */
export function isRemoved(view: MemberView, raftId: number): boolean {
  const { lastRaftId, change } = view.roster;
  if (raftId > lastRaftId || change?.remove === raftId) return false;
  return !placesOf(view).some((place) => place.raftId === raftId);
}
