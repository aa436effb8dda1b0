import { ShardState, type ShardStatus } from '@flotilla/kv';
import { type FrozenState, limits } from '@flotilla/wire';
import type { CopyPosition } from './chunks.ts';

/** Everything that the next step of a move depends on. */
export interface MoveView {
  readonly moveId: number;
  /** The shard in the target, as applied. */
  readonly shard: ShardStatus | undefined;
  /** The move is paused or being cancelled, which suspends copying and freezing. */
  readonly isHeldBack: boolean;
  /** The revision at which the source's change index starts, as last reported. */
  readonly r0: number | undefined;
  /** The source is frozen. */
  readonly frozen: FrozenState | undefined;
  /** A freeze got no response. Resending it reveals the outcome, regardless of the backlog. */
  readonly isFreezeInDoubt: boolean;
  /** The source's leader did not recognize the export. */
  readonly isSourceUnsure: boolean;
  /** The last known backlog: bytes of changes in the source that the target lacks. */
  readonly openBytes: number | undefined;
  /** The copy is catching up on changes between two pages. */
  readonly isCatchingUp: boolean;
  /** The backlog permits a freeze but would block writers for too long. */
  readonly isClosingIn: boolean;
  /** Pages or changes are queued or awaiting apply in the target. */
  readonly isImporting: boolean;
  /** A quorum has just acknowledged the target's leader. A lease for reads is not required. */
  readonly holdsLease: boolean;
  /** An entry of this leader was committed within the last second. */
  readonly hasCommitted: boolean;
}

export type NextStep =
  /** This move has activated the shard in the target. */
  | { readonly do: 'served' }
  /** This driver can do nothing more for the move. */
  | { readonly do: 'stop' }
  | { readonly do: 'wait'; readonly why: string }
  | { readonly do: 'begin-export' }
  | { readonly do: 'begin-import'; readonly base: number }
  | { readonly do: 'page' }
  | { readonly do: 'changes' }
  /** Only check whether the source is already frozen. */
  | { readonly do: 'look' }
  /** Commit a no-op to prove leadership. */
  | { readonly do: 'prove' }
  | { readonly do: 'freeze'; readonly pos: number }
  | { readonly do: 'activate'; readonly facts: FrozenState };

function wait(why: string): NextStep {
  return { do: 'wait', why };
}

/** Returns the position of this move's copy, or undefined if there is no copy. */
export function copyPositionOf(shard: ShardStatus | undefined, moveId: number): CopyPosition | undefined {
  return shard?.state === ShardState.importing && shard.moveId === moveId ? shard.staging : undefined;
}

/**
 * Decides the next step of a move on the target's leader. It depends only on the applied state and the
 * source's responses, both of which are available to a new leader.
 */
export function nextStep(view: MoveView): NextStep {
  const { moveId, shard } = view;
  if (shard?.state === ShardState.serving) {
    if (shard.moveId === moveId) return { do: 'served' };
    return moveId <= shard.fence
      ? { do: 'stop' }
      : wait('the target still serves the shard from an earlier move');
  }
  if (shard !== undefined && moveId <= shard.fence) return { do: 'stop' };
  // Another leader of the target has acted on a newer config.
  if (shard?.state === ShardState.importing && shard.moveId > moveId) return { do: 'stop' };
  // The shard is unavailable after the freeze, so nothing may delay the move.
  const isHeldBack = view.isHeldBack && view.frozen === undefined;
  const position = copyPositionOf(shard, moveId);
  if (position === undefined) return isHeldBack ? wait('the move is paused or being cancelled') : begin(view);
  const base = view.frozen?.revision ?? view.r0;
  // The source trimmed its index past the position of this copy.
  if (view.r0 !== undefined && view.r0 > position.pos && base !== undefined && !isHeldBack) {
    return { do: 'begin-import', base };
  }
  if (view.isSourceUnsure && !isHeldBack) return { do: 'begin-export' };
  // A previous leader may have frozen the source, and a pause must not leave the shard unavailable.
  if (isHeldBack) return { do: 'look' };
  return position.isComplete ? finish(view, position.pos) : copy(view);
}

function begin(view: MoveView): NextStep {
  // All pages of a frozen source are at the final revision, so no catch-up is needed.
  const base = view.frozen?.revision ?? view.r0;
  return base === undefined ? { do: 'begin-export' } : { do: 'begin-import', base };
}

function copy(view: MoveView): NextStep {
  return view.isCatchingUp && view.frozen === undefined ? { do: 'changes' } : { do: 'page' };
}

function finish(view: MoveView, pos: number): NextStep {
  const { frozen } = view;
  if (frozen !== undefined) {
    if (pos < frozen.revision) return { do: 'changes' };
    return view.isImporting ? wait('its last changes are being applied') : { do: 'activate', facts: frozen };
  }
  if (!view.isFreezeInDoubt) {
    if (view.openBytes === undefined || view.openBytes > limits.freezeBytes) return { do: 'changes' };
    if (view.isImporting) return wait('its last changes are being applied');
    if (view.isClosingIn) return { do: 'changes' };
  }
  // A deposed leader must not send or resend a freeze, because it cannot activate the shard.
  if (!view.holdsLease) return wait('the leader of the target has not heard from a quorum');
  return view.hasCommitted ? { do: 'freeze', pos } : { do: 'prove' };
}
