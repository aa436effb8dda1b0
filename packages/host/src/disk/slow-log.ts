import type { Committer } from '../loop/committer.ts';
import type { Replica } from '../replica/replica.ts';
import type { HostTuning } from '../tuning.ts';

/**
 * Decides whether this store's log is slow (decision 57). Its leaders detect that. A follower cannot compare itself with
 * its peers, so the log has recovered when its commits take less than half as long as they did then.
 */
export class SlowLog {
  readonly #committer: Committer;
  readonly #tuning: HostTuning;
  /** The duration of a commit when the log was last found slow. */
  #slowCommitMs = 0;
  /** The time with fast commits, or with none, that a recovery still needs. */
  #recoveryMs = 0;
  #durableCount = 0;

  constructor(committer: Committer, tuning: HostTuning) {
    this.#committer = committer;
    this.#tuning = tuning;
  }

  get isSlow(): boolean {
    return this.#recoveryMs > 0;
  }

  tick(now: number, replicas: readonly Replica[]): void {
    const { commitSlowMs, stateSlowMs, heartbeatMs } = this.#tuning;
    const { durableCount, lastSyncMs } = this.#committer;
    const pendingMs = this.#committer.pendingMs(now);
    const isIdle = pendingMs === 0 && durableCount === this.#durableCount;
    const commitMs = isIdle ? 0 : Math.max(pendingMs, lastSyncMs);
    this.#durableCount = durableCount;
    if (this.isSlow) {
      const step = commitMs > this.#slowCommitMs / 2 ? heartbeatMs : -heartbeatMs;
      this.#recoveryMs = Math.min(this.#recoveryMs + step, stateSlowMs);
    }
    const ticksMax = Math.ceil(commitSlowMs / heartbeatMs);
    for (const { isLeader, writeLag, raft } of replicas) {
      if (!isLeader || !writeLag.tick(raft.term, now, ticksMax)) continue;
      this.#slowCommitMs = commitMs;
      this.#recoveryMs = stateSlowMs;
    }
  }
}
