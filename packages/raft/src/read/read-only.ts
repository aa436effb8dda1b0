import { EMPTY_BYTES, type RaftId, u53At, Writer } from '@flotilla/base';
import { TickLease } from './tick-lease.ts';

/**
 * A read waiting for leadership confirmation (thesis 6.4). Each read opens a *round*, a number that
 * heartbeats carry and responses echo. Once a quorum acknowledges round r or later, no newer leader existed
 * when r began, so all reads up to r may proceed.
 *
 * Acknowledgements use rounds because caller contexts come from many nodes and may repeat. With contexts, an
 * old heartbeat response could confirm a new read:
 *
 * 1. Node B reads with context X. The response to the leader's heartbeat for X is delayed.
 * 2. B restarts and reuses X for a read that must see a later write.
 * 3. The delayed response confirms the second read, although the quorum may have a new leader.
 *
 * Rounds never repeat within a term, and responses from other terms never reach the queue.
 */
export interface ReadRequest {
  readonly round: number;
  /** The commit index when the request arrived. The read must observe at least this index. */
  readonly index: number;
  /** The requesting node; 0 or this node's ID for a local read. */
  readonly from: RaftId;
  readonly context: Uint8Array;
}

export class ReadOnlyQueue {
  /** Used only for lease-based reads. */
  readonly lease: TickLease = new TickLease();
  #round = 0;
  #waiting: ReadRequest[] = [];
  readonly #acknowledged = new Map<RaftId, number>();

  get count(): number {
    return this.#waiting.length;
  }

  /** The round of the newest waiting read; 0 if none waits. Every heartbeat carries it. */
  get roundPending(): number {
    return this.#waiting.length === 0 ? 0 : this.#round;
  }

  get roundLast(): number {
    return this.#round;
  }

  /** The last round before those that reads wait for. */
  get roundConfirmed(): number {
    return (this.#waiting[0]?.round ?? this.#round + 1) - 1;
  }

  /** Opens a round that no read waits for yet. */
  openRound(): number {
    return ++this.#round;
  }

  /** Queues a read and returns its round, which the caller must broadcast in heartbeats. */
  add(index: number, from: RaftId, context: Uint8Array): number {
    this.#round++;
    this.#waiting.push({ round: this.#round, index, from, context });
    return this.#round;
  }

  acknowledge(id: RaftId, round: number): void {
    if (round > this.#round) return; // This leader never sent that round.
    if (round > (this.#acknowledged.get(id) ?? 0)) this.#acknowledged.set(id, round);
  }

  acknowledged(id: RaftId): number {
    return this.#acknowledged.get(id) ?? 0;
  }

  /** Removes and returns all reads up to the confirmed round, oldest first. */
  release(roundConfirmed: number): readonly ReadRequest[] {
    let count = 0;
    while (count < this.#waiting.length && (this.#waiting[count] as ReadRequest).round <= roundConfirmed)
      count++;
    return count === 0 ? NONE : this.#waiting.splice(0, count);
  }

  /** Drops all pending reads when leadership ends. Callers must detect this and retry. */
  reset(): void {
    this.#round = 0;
    this.#waiting = [];
    this.#acknowledged.clear();
    this.lease.reset();
  }
}

const NONE: readonly ReadRequest[] = [];

/** Encodes the number of a read round. Round 0 means none and takes no bytes. */
export function encodeRound(round: number): Uint8Array {
  if (round === 0) return EMPTY_BYTES;
  const out = new Writer(8);
  out.u53(round);
  return out.take();
}

/** Returns 0 if the context holds no valid round. */
export function decodeRound(context: Uint8Array): number {
  const round = context.length === 8 ? u53At(context, 0) : 0;
  return Number.isSafeInteger(round) ? round : 0;
}
