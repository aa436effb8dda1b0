import { backoffMs, type RaftId } from '@flotilla/base';
import type { Replica } from '../replica/replica.ts';
import type { ReplicaRunner } from '../replica/runner.ts';
import type { HostTuning } from '../tuning.ts';

/** Delay between attempts with the same follower, in election timeouts. It doubles with each attempt. */
const BACKOFF_MIN = 4;
const BACKOFF_MAX = 256;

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
