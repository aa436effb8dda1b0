import { EMPTY_BYTES, type RaftId } from '@flotilla/base';
import { encodeChangeNote, type MembershipState, settlingChange } from '@flotilla/host';
import type { ConfChange, ProgressView } from '@flotilla/raft';
import { incomingReplica, type MemberChange } from '@flotilla/wire';

/** The leader's inputs to the next step of a membership change. */
export interface MemberView {
  readonly leaderId: RaftId;
  /** As applied by the leader. */
  readonly state: MembershipState;
  /** The log may contain an unapplied membership change, or a leadership transfer is in progress. */
  readonly isPending: boolean;
  /** Whether a member with this match index is nearly caught up. */
  readonly keepsUp: (match: number) => boolean;
  /** The new replica's progress, once it is a member. */
  readonly progress: ProgressView | undefined;
  /** The members that have acknowledged a recent probe; undefined if there is no recent probe. */
  readonly responsive?: readonly RaftId[] | undefined;
}

export type MemberStep =
  | { readonly kind: 'wait' }
  | { readonly kind: 'propose'; readonly change: ConfChange }
  /** Append an entry, to learn which members respond. An idle group sends nothing else. */
  | { readonly kind: 'probe' }
  /** The leader is being removed and must transfer leadership first. */
  | { readonly kind: 'hand-away' }
  | { readonly kind: 'report'; readonly command: 'membersChanged' | 'membersUnchanged' };

const WAIT: MemberStep = { kind: 'wait' };

/**
 * Decides the next step of a membership change from replicated state alone, so that any leader can continue
 * it:
 *
 *   add learner → wait for catch-up → swap by joint consensus → commit a settling entry → report
 *
 * An addition removes nobody in the swap. A removal has no learner, and waits until the remaining voters respond.
 *
 * The settling entry makes the report final. Without it, a cancelled change could go wrong:
 *
 * 1. Leader 1 sees a cancelling config and no learner 4, and reports that nothing changed.
 * 2. But 1 has been deposed. Leader 2, with an older config, adds 4 and swaps it for 3.
 * 3. The next config lists 1, 2 and 3, so the store of 4 deletes a voter.
 *
 * So could a completed change. If 3 is deleted while only the leader knows that the exit from the joint
 * configuration has committed, and the leader is then lost, 4 needs the vote of 3 forever. A replica with the
 * settling entry knows of that commit, and a quorum of the new members has the entry before the report is
 * sent.
 */
export function nextMemberStep(ordered: MemberChange, view: MemberView): MemberStep {
  const { id, add, remove, cancelling } = ordered;
  const { confState, members, settledChange } = view.state;
  const isRemoval = incomingReplica(ordered) === undefined;
  const isDone = isRemoval ? !confState.voters.includes(remove) : confState.voters.includes(add.raftId);
  // The local config is older than the group's state.
  if (settledChange > id) return WAIT;
  if (settledChange === id)
    return { kind: 'report', command: isDone ? 'membersChanged' : 'membersUnchanged' };
  // Raft leaves a joint configuration automatically.
  if (view.isPending || confState.votersOutgoing.length > 0) return WAIT;
  if (isDone) return propose(settlingChange(id));
  const isMember = members.some((place) => place.raftId === add.raftId);
  if (cancelling && !isMember) return propose(settlingChange(id));
  if (cancelling) {
    const context = encodeChangeNote({ places: [], settles: id });
    return propose({ transition: 'auto', changes: [{ kind: 'remove', id: add.raftId }], context });
  }
  if (isRemoval) return removalStep(remove, view);
  if (!isMember) {
    const context = encodeChangeNote({ places: [add], settles: 0 });
    return propose({ transition: 'auto', changes: [{ kind: 'add-learner', id: add.raftId }], context });
  }
  if (!isCaughtUp(view)) return WAIT;
  // A sole voter has no transfer target; the new replica takes over after the swap.
  if (remove === view.leaderId && confState.voters.length > 1) return { kind: 'hand-away' };
  const promotion = { kind: 'add-voter', id: add.raftId } as const;
  return proposeJoint(remove === 0 ? [promotion] : [promotion, { kind: 'remove', id: remove }]);
}

/**
 * Returns the next step in the removal of a voter. If the remaining voters had no quorum, the group could neither
 * commit nor undo the removal.
 */
function removalStep(remove: RaftId, { leaderId, state, responsive }: MemberView): MemberStep {
  if (responsive === undefined) return { kind: 'probe' };
  const remaining = state.confState.voters.filter((id) => id !== remove);
  if (2 * remaining.filter((id) => responsive.includes(id)).length <= remaining.length) return WAIT;
  return remove === leaderId ? { kind: 'hand-away' } : proposeJoint([{ kind: 'remove', id: remove }]);
}

function proposeJoint(changes: ConfChange['changes']): MemberStep {
  return propose({ transition: 'joint-implicit', changes, context: EMPTY_BYTES });
}

/**
 * Whether a learner may become a voter. A lagging voter would count towards the quorum size without being able to
 * acknowledge new entries.
 */
function isCaughtUp({ progress, keepsUp }: MemberView): boolean {
  if (progress?.state !== 'replicate' || !progress.recentActive) return false;
  return keepsUp(progress.match);
}

function propose(change: ConfChange): MemberStep {
  return { kind: 'propose', change };
}
