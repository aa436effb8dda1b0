import type { Message, RaftId } from '@flotilla/base';
import type { RaftNode } from '@flotilla/raft';

/**
 * How many times a candidate retries as soon as a voter's promise expires, before it waits for the election
 * timeout.
 */
export const REFUSALS_MAX = 2;

/** A replica's latest leadership as the tracker has processed it. The Raft core may be ahead. */
export class LeadershipState {
  isActive = false;
  term = 0;
}

/** One replica's election schedule. */
export class FailoverState {
  /** A member whose messages are dropped for a while; see `Host.ignoreLeader`. */
  ignored: { readonly raftId: RaftId; readonly untilMs: number } | undefined;
  /** When to start a pre-vote; undefined if none is scheduled. */
  campaignAt: number | undefined;
  /** When to forget the disconnected leader, which is never before the promise to it ends. */
  forgetAt: number | undefined;
  refusalsLeft: number = REFUSALS_MAX;
  /** Until when this replica's pre-vote yields to that of another voter. */
  yieldsUntil = 0;
  /** The longest round trip to another voter, at most the configured election timeout. */
  roundTripMs = 0;
}

/** One replica's state in leadership transfers, as their source or their target. */
export class TransferState {
  /** By follower, the backoff that follows the last attempt. */
  readonly backoffs: Map<RaftId, { term: number; restMs: number; until: number }> = new Map();
  /** A TimeoutNow that waits for apply, and the last log index when it arrived. */
  deferred: { readonly order: Message; readonly lastIndex: number } | undefined;

  /**
   * Keeps a TimeoutNow until all committed entries are applied. The core would ignore it over an unapplied membership
   * change, and the leader would reject proposals until the transfer timed out.
   */
  defer(order: Message, lastIndex: number): void {
    this.deferred = { order, lastIndex };
  }

  /** Returns the deferred TimeoutNow once apply has caught up, if it is still valid. */
  takeDeferred(raft: RaftNode): Message | undefined {
    if (this.deferred === undefined || raft.commitIndex > raft.appliedIndex) return undefined;
    const { order, lastIndex } = this.deferred;
    this.deferred = undefined;
    // A leader that appends again has aborted the transfer. A campaign would depose it, and might lack entries to win.
    return order.term === raft.term && lastIndex === raft.lastIndex ? order : undefined;
  }
}
