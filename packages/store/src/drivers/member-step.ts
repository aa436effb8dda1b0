import { EMPTY_BYTES, type RaftId } from '@flotilla/base';
import { encodeChangeNote, type MembershipState, settlingChange } from '@flotilla/host';
import type { ConfChange, ProgressView } from '@flotilla/raft';
import type { MemberChange } from '@flotilla/wire';

/** What the leader of a group knows when it looks what comes next. */
export interface MemberView {
  readonly leaderId: RaftId;
  /** As applied by the leader. */
  readonly state: MembershipState;
  /** A change of members may be in its log and is not applied, or somebody else is about to lead. */
  readonly isPending: boolean;
  /** Whether a member that has the log up to there is only a moment behind. */
  readonly keepsUp: (match: number) => boolean;
  /** Of the new replica, once it is a member. */
  readonly progress: ProgressView | undefined;
}

export type MemberStep =
  | { readonly kind: 'wait' }
  | { readonly kind: 'propose'; readonly change: ConfChange }
  /** The leader itself is to go: somebody else shall lead first. */
  | { readonly kind: 'hand-away' }
  | { readonly kind: 'report'; readonly command: 'membersChanged' | 'membersUnchanged' };

const WAIT: MemberStep = { kind: 'wait' };

/**
 * The next step of an ordered change of members, from the replicated state alone: whoever leads next goes on there.
 *
 *   add as a learner → wait until it has the log → swap in one joint change → note that the change is over → report
 *
 * The note is what makes the report true for ever. Without it, for a change that is taken back:
 *
 * 1. 1 leads and finds no learner 4; the config says "cancelling". It reports that nothing has changed.
 * 2. It was replaced as leader before: 2 leads, has an older config, makes 4 a learner, and swaps 3 for it.
 * 3. The next config names 1, 2, 3. The store of 4 sees that its replica is no member, and deletes it.
 *
 * And for one that went through, where the last step out of the joint configuration is known as committed to the leader
 * alone when 3 is deleted: if the leader's store is lost then, 4 needs 3 for an election, for ever. Whoever has the
 * note has heard of that commit, and a majority of the new members has the note before anybody reports.
 */
export function nextMemberStep(ordered: MemberChange, view: MemberView): MemberStep {
  const { id, add, remove, cancelling } = ordered;
  const { confState, members, settledChange } = view.state;
  const isVoter = confState.voters.includes(add.raftId);
  // The config here is older than what the group has done.
  if (settledChange > id) return WAIT;
  if (settledChange === id)
    return { kind: 'report', command: isVoter ? 'membersChanged' : 'membersUnchanged' };
  // The leader leaves a joint configuration by itself.
  if (view.isPending || confState.votersOutgoing.length > 0) return WAIT;
  if (isVoter) return propose(settlingChange(id));
  const isMember = members.some((place) => place.raftId === add.raftId);
  if (cancelling && !isMember) return propose(settlingChange(id));
  if (cancelling) {
    const context = encodeChangeNote({ places: [], settles: id });
    return propose({ transition: 'auto', changes: [{ kind: 'remove', id: add.raftId }], context });
  }
  if (!isMember) {
    const context = encodeChangeNote({ places: [add], settles: 0 });
    return propose({ transition: 'auto', changes: [{ kind: 'add-learner', id: add.raftId }], context });
  }
  if (!isCaughtUp(view)) return WAIT;
  // A single voter has nobody to lead before it goes: the new one takes over when it is gone.
  if (remove === view.leaderId && confState.voters.length > 1) return { kind: 'hand-away' };
  return propose({
    transition: 'joint-implicit',
    changes: [
      { kind: 'add-voter', id: add.raftId },
      { kind: 'remove', id: remove },
    ],
    context: EMPTY_BYTES,
  });
}

/** A voter that lacks much of the log would count for the majority, and could not help it. */
function isCaughtUp({ progress, keepsUp }: MemberView): boolean {
  if (progress?.state !== 'replicate' || !progress.recentActive) return false;
  return keepsUp(progress.match);
}

function propose(change: ConfChange): MemberStep {
  return { kind: 'propose', change };
}
