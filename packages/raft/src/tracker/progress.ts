import { assert, type RaftId } from '@flotilla/base';
import { Inflights } from './inflights.ts';

/**
 * How the leader replicates to a member:
 *
 * - `probe`: the match point is unknown. The leader sends one non-empty append and waits for the response.
 * - `replicate`: the logs match up to `match`. Appends are pipelined within the in-flight window, and `next`
 *   advances on send.
 * - `snapshot`: the required entries are compacted. Appends are paused while a snapshot is in flight.
 */
export type ProgressState = 'probe' | 'replicate' | 'snapshot';

export class Progress {
  readonly id: RaftId;
  /** Learners receive entries but do not count toward a quorum. */
  isLearner: boolean;
  state: ProgressState = 'probe';
  /** The highest index known to be durable on the member and to match the leader's log. */
  match: number;
  /** The next index to send. Always above `match`. */
  next: number;
  /** Probe: a response is pending. Replicate: the window was full after the last send. */
  flowPaused = false;
  /** Index of the snapshot in flight; 0 unless in state `snapshot`. */
  pendingSnapshot = 0;
  /** True if the member has responded since the last quorum check. */
  recentActive: boolean;
  /** The highest commit index sent to the member. Avoids redundant commit updates. */
  sentCommit = 0;
  readonly inflights: Inflights;

  constructor(
    id: RaftId,
    isLearner: boolean,
    match: number,
    next: number,
    recentActive: boolean,
    countMax: number,
    bytesMax: number,
  ) {
    assert(next > match, 'the next index must exceed the match index');
    this.id = id;
    this.isLearner = isLearner;
    this.match = match;
    this.next = next;
    this.recentActive = recentActive;
    this.inflights = new Inflights(countMax, bytesMax);
  }

  /** True while appends are paused. A heartbeat response allows an empty one even with a full window. */
  get paused(): boolean {
    return this.state === 'snapshot' || this.flowPaused;
  }

  becomeProbe(): void {
    // Do not resend entries covered by a snapshot that may have arrived.
    const after = this.state === 'snapshot' ? Math.max(this.match, this.pendingSnapshot) : this.match;
    this.#enter('probe');
    this.next = after + 1;
    this.#forgetCommitAfterNext();
  }

  becomeReplicate(): void {
    this.#enter('replicate');
    this.next = this.match + 1;
  }

  becomeSnapshot(index: number): void {
    this.#enter('snapshot');
    this.pendingSnapshot = index;
    this.next = index + 1;
    this.sentCommit = index;
  }

  /** Records a sent append with `count` entries and `bytes` of payload. */
  noteSent(count: number, bytes: number): void {
    if (this.state === 'replicate') {
      if (count > 0) {
        this.next += count;
        this.inflights.add(this.next - 1, bytes);
      }
      // This includes empty appends: with a full window, one per heartbeat response is enough to detect that
      // all in-flight messages were lost.
      this.flowPaused = this.inflights.full;
    } else if (this.state === 'probe') {
      // An empty probe does not pause replication: it is cheap, and its response may be lost.
      if (count > 0) this.flowPaused = true;
    } else {
      assert(false, 'nothing is appended to a member that waits for a snapshot');
    }
  }

  /** True if sending `commit` could advance the member's commit index. */
  wantsCommit(commit: number): boolean {
    return commit > this.sentCommit && this.sentCommit < this.next - 1;
  }

  /** Records an acknowledgement up to `index`. Returns false if it is stale. */
  advance(index: number): boolean {
    if (index <= this.match) return false;
    this.match = index;
    if (this.next <= index) this.next = index + 1;
    this.flowPaused = false;
    return true;
  }

  /**
   * Lowers `next` after the member rejected the append following index `rejected`. `hint` is where the logs
   * may match. Messages can be reordered or duplicated, so this returns false for a stale rejection:
   *
   * 1. In `replicate`, `rejected` ≤ match: the logs are already known to match there.
   * 2. Otherwise, `rejected` ≠ next-1: it responds to an earlier probe and would undo later progress.
   */
  retreat(rejected: number, hint: number): boolean {
    if (this.state === 'replicate') {
      if (rejected <= this.match) return false;
      this.next = this.match + 1;
      this.#forgetCommitAfterNext();
      return true;
    }
    if (this.next - 1 !== rejected) return false;
    this.next = Math.max(Math.min(rejected, hint + 1), this.match + 1);
    this.#forgetCommitAfterNext();
    this.flowPaused = false;
    return true;
  }

  #enter(state: ProgressState): void {
    this.state = state;
    this.flowPaused = false;
    this.pendingSnapshot = 0;
    this.inflights.reset();
  }

  /** Appends from `next` on are presumed lost, along with the commit index they carried. */
  #forgetCommitAfterNext(): void {
    if (this.sentCommit > this.next - 1) this.sentCommit = this.next - 1;
  }
}
