import { type RaftId, Writer } from '@flotilla/base';
import type { Random } from '@flotilla/ports';
import type { ReadBatch, Refusal } from '../replica/state-machine.ts';

/** Reads that share one ReadIndex round. `index` is known once the round was confirmed. */
interface Round {
  readonly key: string;
  readonly context: Uint8Array;
  readonly batches: ReadBatch[];
  readonly openedAt: number;
  index: number | undefined;
  requestedAt: number;
  /** The request timed out. */
  isLate: boolean;
}

function keyOf(context: Uint8Array): string {
  return String.fromCharCode(...context);
}

/**
 * A replica's pending reads: new ones (`fresh`), lease reads that wait for apply (held), and reads that wait
 * for a ReadIndex round. A round covers all reads that were waiting when it began. Later reads need the next
 * round, because its index may miss later commits.
 */
export class ReadQueue {
  readonly fresh: ReadBatch[] = [];
  readonly #raftId: RaftId;
  readonly #nonce: number;
  readonly #rounds: Round[] = [];
  /** Lease reads, with the index that must be applied first. */
  #held: { readonly index: number; readonly batches: ReadBatch[] }[] = [];
  /** Confirmed and applied, but not served because the turn ran out of time. */
  readonly #ready: ReadBatch[] = [];
  #counter = 0;
  /** An index that any new read would wait for, and since when it is known to be committed. */
  #committedIndex = 0;
  #committedAt = 0;

  constructor(raftId: RaftId, random: Random) {
    this.#raftId = raftId;
    // A response to a round from before a restart must not confirm a current round.
    this.#nonce = random.u32();
  }

  get isIdle(): boolean {
    return this.fresh.length + this.#ready.length + this.#rounds.length + this.#held.length === 0;
  }

  /** The number of waiting batches from earlier turns. */
  get olderCount(): number {
    let count = this.#ready.length;
    for (const { batches } of this.#rounds) count += batches.length;
    for (const { batches } of this.#held) count += batches.length;
    return count;
  }

  get isAsking(): boolean {
    return this.#rounds.some((round) => round.index === undefined);
  }

  /** Holds the new reads as lease reads until this index is applied. */
  holdFresh(index: number): void {
    this.#held.push({ index, batches: this.fresh.splice(0) });
  }

  takeHeld(appliedIndex: number): ReadBatch[] {
    const ready: ReadBatch[] = [];
    // The list is sorted, because the commit index never decreases.
    while (this.#held[0] !== undefined && this.#held[0].index <= appliedIndex) {
      ready.push(...(this.#held.shift() as { batches: ReadBatch[] }).batches);
    }
    return ready;
  }

  /** Requeues lease reads that were taken but not evaluated. */
  giveBack(batches: readonly ReadBatch[], index: number): void {
    this.#held.unshift({ index, batches: [...batches] });
  }

  /** Queues the held reads for a ReadIndex round, because the lease has ended. */
  freeHeld(): void {
    for (const { batches } of this.#held) this.fresh.push(...batches);
    this.#held = [];
  }

  /** Opens a round for the batches. Returns its context, which is unique across replicas and restarts. */
  open(batches: readonly ReadBatch[], now: number): Uint8Array {
    const out = new Writer(24);
    out.u53(this.#raftId);
    out.u32(this.#nonce);
    out.u53(++this.#counter);
    const context = out.finish();
    this.#rounds.push({
      key: keyOf(context),
      context,
      batches: [...batches],
      openedAt: now,
      index: undefined,
      requestedAt: now,
      isLate: false,
    });
    return context;
  }

  #unconfirmed(context: Uint8Array): Round | undefined {
    const key = keyOf(context);
    return this.#rounds.find((round) => round.key === key && round.index === undefined);
  }

  setLeaderTime(context: Uint8Array, time: number): void {
    for (const batch of this.#unconfirmed(context)?.batches ?? []) batch.setLeaderTime?.(time);
  }

  confirm(context: Uint8Array, index: number): void {
    const round = this.#unconfirmed(context);
    if (round === undefined) return;
    round.index = index;
    round.isLate = false;
  }

  /** Batches whose read index is applied. */
  takeReady(appliedIndex: number): ReadBatch[] {
    const ready = this.#ready.splice(0);
    for (let at = 0; at < this.#rounds.length;) {
      const round = this.#rounds[at] as Round;
      if (round.index !== undefined && round.index <= appliedIndex) {
        ready.push(...round.batches);
        this.#rounds.splice(at, 1);
      } else {
        at++;
      }
    }
    return ready;
  }

  giveBackReady(batches: readonly ReadBatch[]): void {
    this.#ready.push(...batches);
  }

  /** Marks unconfirmed rounds requested by `requestedBefore` as late: the request or its response may be lost. */
  retry(requestedBefore: number): void {
    for (const round of this.#rounds) {
      if (round.index === undefined && round.requestedAt <= requestedBefore) round.isLate = true;
    }
  }

  /**
   * Returns the contexts of the late rounds for a retry. They are unchanged, because on a slow link the first
   * response may still arrive. It is equally valid, since the reads precede both requests.
   */
  takeLate(now: number): readonly Uint8Array[] {
    const late = this.#rounds.filter((round) => round.isLate);
    for (const round of late) {
      round.isLate = false;
      round.requestedAt = now;
    }
    return late.map((round) => round.context);
  }

  /** Moves the reads of late rounds back to `fresh`, when the lease has returned or no leader is known. */
  freeLate(): void {
    for (let at = 0; at < this.#rounds.length;) {
      const round = this.#rounds[at] as Round;
      if (round.isLate) {
        this.fresh.push(...round.batches);
        this.#rounds.splice(at, 1);
      } else {
        at++;
      }
    }
  }

  dropExpired(now: number): void {
    const waiting = [...this.#rounds, ...this.#held].map(({ batches }) => batches);
    for (const list of [this.fresh, this.#ready, ...waiting]) {
      for (let at = list.length - 1; at >= 0; at--) {
        if ((list[at] as ReadBatch).expired(now)) list.splice(at, 1);
      }
    }
  }

  /** Samples the commit index, unless the last sample is still not applied. */
  noteProgress(commitIndex: number, appliedIndex: number, now: number): void {
    if (this.#committedIndex > appliedIndex) return;
    this.#committedIndex = commitIndex;
    this.#committedAt = now;
  }

  /**
   * Refuses all reads if one that arrived before this time would still be waiting. The oldest round stays, without its
   * reads, so that later reads are refused without a wait until the replica has caught up with it.
   */
  refuseIfOverdue(arrivedBefore: number): void {
    const [oldest] = this.#rounds;
    if (Math.min(this.#committedAt, oldest?.openedAt ?? arrivedBefore) >= arrivedBefore) return;
    this.refuseAll({ kind: 'not-leader' });
    if (oldest !== undefined) this.#rounds.push({ ...oldest, batches: [] });
  }

  refuseAll(refusal: Refusal): void {
    this.freeHeld();
    const batches = [...this.fresh, ...this.#ready, ...this.#rounds.flatMap((round) => round.batches)];
    this.fresh.length = 0;
    this.#ready.length = 0;
    this.#rounds.length = 0;
    for (const batch of batches) batch.refused(refusal);
  }
}
