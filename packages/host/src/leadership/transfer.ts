import { backoffMs, type Message, type RaftId } from '@flotilla/base';
import type { RaftNode } from '@flotilla/raft';
import type { Replica } from '../replica/replica.ts';
import type { ReplicaRunner } from '../replica/runner.ts';
import type { HostTuning } from '../tuning.ts';

/** Delay between attempts with the same follower, in election timeouts. It doubles with each attempt. */
const BACKOFF_MIN = 4;
const BACKOFF_MAX = 256;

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

interface Dependencies {
  readonly runner: ReplicaRunner;
  readonly tuning: HostTuning;
  readonly now: () => number;
}

/**
 * Executes the leadership transfers that `LeaderPlacement` or an operator requests.
 *
 * A follower may have the whole log but be far from having applied it. The leader cannot see that, and writes block
 * for an election timeout until the transfer is aborted. Attempts with the same target therefore back off.
 */
export class LeadershipTransfer {
  readonly #deps: Dependencies;

  constructor(deps: Dependencies) {
    this.#deps = deps;
  }

  /** Starts a transfer unconditionally, replacing any that is in progress. */
  start(replica: Replica, target: RaftId): void {
    this.#deps.runner.act(replica, () => replica.raft.transferLeader(target));
  }

  /** Starts a transfer unless one is in progress, and extends the target's backoff. */
  attempt(replica: Replica, target: RaftId): void {
    const { transferee, term } = replica.raft;
    if (transferee !== 0) return;
    // Recorded in advance: a successful transfer ends the term, and the backoff with it.
    const { electionMs } = this.#deps.tuning;
    const last = replica.transfer.backoffs.get(target);
    const restMs =
      last?.term === term ? backoffMs(1, last.restMs, BACKOFF_MAX * electionMs) : BACKOFF_MIN * electionMs;
    replica.transfer.backoffs.set(target, { term, restMs, until: this.#deps.now() + restMs });
    this.start(replica, target);
  }

  /** When the target's backoff ends; 0 if it has none. */
  backoffUntil({ transfer, raft }: Replica, target: RaftId): number {
    const backoff = transfer.backoffs.get(target);
    return backoff?.term === raft.term && backoff.until > this.#deps.now() ? backoff.until : 0;
  }
}
