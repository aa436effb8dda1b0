import { type Failpoints, noFailpoints } from '@flotilla/ports';
import type { Replica } from '../replica/replica.ts';
import type { ReadBatch } from '../replica/state-machine.ts';
import type { HostTuning } from '../tuning.ts';

interface Evaluated {
  readonly replica: Replica;
  readonly term: number;
  readonly batches: readonly ReadBatch[];
}

/** Time budget for reads in one turn. */
const SLICE_MS = 8;

/**
 * Serves the linearizable reads of one turn. A leader that has applied an entry of its term evaluates them
 * under its lease. After the last evaluation it reads the clock again and delivers only if the lease still
 * holds. All other reads of a group share a ReadIndex round.
 */
export class LeaseReader {
  readonly #tuning: HostTuning;
  readonly #now: () => number;
  readonly #observe: () => number;
  readonly #guard: (replica: Replica, work: () => void) => void;
  readonly #failpoints: Failpoints;
  #stopAt = 0;
  #ranOutOfTime = false;
  /** How many replicas the last run visited. */
  reached = 0;
  leaseReads = 0;
  indexReads = 0;

  constructor(options: {
    readonly tuning: HostTuning;
    readonly now: () => number;
    /** Checks the clocks and returns the time of the last stall or clock step. Only later rounds count. */
    readonly observe: () => number;
    /** See `ReplicaRunner.guard`. */
    readonly guard: (replica: Replica, work: () => void) => void;
    readonly failpoints?: Failpoints | undefined;
  }) {
    this.#tuning = options.tuning;
    this.#now = options.now;
    this.#observe = options.observe;
    this.#guard = options.guard;
    this.#failpoints = options.failpoints ?? noFailpoints;
  }

  /** Whether the last run used up its time budget. */
  get ranOutOfTime(): boolean {
    return this.#ranOutOfTime;
  }

  /**
   * Whether a quorum has acknowledged this leader within the lease duration plus a round trip. This is independent of
   * the lease itself, which may be disabled, forfeited by a failed transfer, or shorter than the round trip. Only
   * availability may depend on it.
   */
  isSureToLead(replica: Replica): boolean {
    const now = this.#now();
    const newestPossible = now - replica.failover.roundTripMs;
    return replica.isServing && this.#isFresh(replica.heardStamp(now), newestPossible, this.#observe());
  }

  /**
   * The time up to which no other leader can have existed: Infinity under a lease, otherwise the last round
   * acknowledged by a quorum.
   */
  soleLeaderUntil(replica: Replica): number {
    const barrier = this.#observe();
    const now = this.#now();
    return this.#holds(replica, now, barrier) ? Number.POSITIVE_INFINITY : replica.heardStamp(now);
  }

  /** Returns true if it requested a read index, so that a Raft core has a Ready. */
  run(replicas: Iterable<Replica>): boolean {
    const evaluated: Evaluated[] = [];
    let asked = false;
    this.reached = 0;
    this.#ranOutOfTime = this.#failpoints.take('reads-next-turn');
    if (this.#ranOutOfTime) return false;
    this.#stopAt = this.#now() + SLICE_MS;
    for (const replica of replicas) {
      // Checked per replica, because each serves at least one batch and there may be hundreds.
      if (this.reached > 0 && this.#now() >= this.#stopAt) {
        this.#ranOutOfTime = true;
        break;
      }
      this.reached++;
      if (replica.reads.isIdle || replica.broken !== undefined) continue;
      this.#guard(replica, () => {
        this.#deliverConfirmed(replica);
        const { reads } = replica;
        if (replica.isServing && this.#holds(replica, this.#now(), this.#observe())) {
          reads.freeLate();
          if (reads.fresh.length > 0) reads.holdFresh(replica.raft.commitIndex);
          const { index } = replica.applied;
          const batches = this.#evaluate(reads.takeHeld(index), (left) => reads.giveBack(left, index));
          if (batches.length > 0) evaluated.push({ replica, term: replica.raft.term, batches });
        } else {
          reads.freeHeld();
          asked = this.#retryLate(replica) || asked;
          if (reads.fresh.length > 0) asked = this.#requestIndex(replica) || asked;
        }
      });
    }
    if (evaluated.length > 0) asked = this.#deliver(evaluated) || asked;
    return asked;
  }

  /** Evaluates batches until the time budget is used, and requeues the others. */
  #evaluate(
    batches: readonly ReadBatch[],
    giveBack: (left: readonly ReadBatch[]) => void,
  ): readonly ReadBatch[] {
    let count = 0;
    try {
      while (count < batches.length && !this.#isLate(count)) (batches[count++] as ReadBatch).evaluate();
    } catch (cause) {
      // The replica is about to stop and reject its queued reads, which must include these.
      giveBack(batches);
      throw cause;
    }
    if (count === batches.length) return batches;
    giveBack(batches.slice(count));
    return batches.slice(0, count);
  }

  #isLate(done: number): boolean {
    if (done === 0) return false;
    if (this.#now() < this.#stopAt && !this.#failpoints.take('read-slice-of-one')) return false;
    this.#ranOutOfTime = true;
    return true;
  }

  #deliver(evaluated: readonly Evaluated[]): boolean {
    let asked = false;
    const barrier = this.#observe();
    const now = this.#now();
    for (const { replica, term, batches } of evaluated) {
      if (replica.isServing && replica.raft.term === term && this.#holds(replica, now, barrier)) {
        this.leaseReads += batches.length;
        for (const batch of batches) batch.deliver();
      } else {
        for (const batch of batches) replica.reads.fresh.push(batch);
        this.#guard(replica, () => {
          asked = this.#requestIndex(replica) || asked;
        });
      }
    }
    return asked;
  }

  #holds(replica: Replica, now: number, barrier: number): boolean {
    if (!this.#tuning.leaseEnabled || this.#failpoints.take('lease-distrusted')) return replica.isAlone;
    const stamp = replica.lease.quorumStamp(replica.raftId, now, replica.voterSets());
    return this.#isFresh(stamp, now, barrier);
  }

  #isFresh(stamp: number, now: number, barrier: number): boolean {
    return stamp > barrier && now - stamp < this.#tuning.leaseMs;
  }

  /** Retries timed-out rounds while a leader is known. */
  #retryLate(replica: Replica): boolean {
    const { raft, reads } = replica;
    if (raft.leaderId === 0) reads.freeLate();
    if (replica.isLeader && !raft.firstCommitOfTermDone) return false;
    const late = reads.takeLate(this.#now());
    for (const context of late) raft.readIndex(context);
    return late.length > 0;
  }

  /** Starts a ReadIndex round unless one is in progress. Reads that arrive meanwhile share the next one. */
  #requestIndex(replica: Replica): boolean {
    const { fresh } = replica.reads;
    if (replica.raft.leaderId === 0) {
      for (const batch of fresh.splice(0)) batch.refused({ kind: 'not-leader' });
      return false;
    }
    // A leader does not know the group's commit index until it has committed in its own term.
    if (replica.isLeader && !replica.raft.firstCommitOfTermDone) return false;
    if (replica.reads.isAsking) return false;
    replica.raft.readIndex(replica.reads.open(fresh.splice(0), this.#now()));
    return true;
  }

  /** Reads of a confirmed round need no lease check. */
  #deliverConfirmed({ reads, applied }: Replica): void {
    const batches = this.#evaluate(reads.takeReady(applied.index), (left) => reads.giveBackReady(left));
    this.indexReads += batches.length;
    for (const batch of batches) batch.deliver();
  }
}
