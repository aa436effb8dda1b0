import { Op, type Part } from '@flotilla/wire';
import type { ClientCore } from '../client-core.ts';
import { type Footprint, partsByShard } from './parts.ts';
import { Step } from './step.ts';

/** A reservation that arrives later is of no use. */
const TIMEOUT_MS = 1_000;
/** A reservation lasts for 1 s. Most reads end before they would renew it. */
const RENEW_AFTER_MS = 250;
/** A priority modulo this is older than that of any clock, and as good as unique. */
const OLDEST_PRIORITIES = 2 ** 32;

/** Asks leaders to delay writes to the keys that a starved transaction reads. It is best effort, so failures are ignored. */
export class Reservation {
  readonly #core: ClientCore;
  readonly #ownPriority: number;
  readonly #held = new Map<number, Part>();
  /** That of the last reservation. */
  #priority: number;
  #hasReserved = false;
  #sentMs = 0;

  constructor(core: ClientCore, priority: number) {
    this.#core = core;
    this.#ownPriority = priority;
    this.#priority = priority;
  }

  /**
   * Calls `done` when the writes that the leaders had already accepted are applied.
   *
   * The first reservation yields to older transactions, so that a slow one can commit. But all those of a client whose
   * clock is behind count as older, so a reader's further reservations yield to none.
   */
  reserve({ checks, writes }: Footprint, done: () => void): void {
    const isOldest = writes.length === 0 && this.#hasReserved;
    this.#hasReserved = true;
    this.#sentMs = this.#core.ports.clock.monoMs();
    this.#setPriority(isOldest ? this.#ownPriority % OLDEST_PRIORITIES : this.#ownPriority);
    const parts = partsByShard(this.#core, { checks, writes: [], priority: this.#priority });
    let left = parts.length + 1;
    const settled = (): void => {
      if (--left === 0) done();
    };
    for (const part of parts) {
      this.#held.set(part.shard, part);
      this.#send(part, settled);
    }
    settled();
  }

  /** Extends the reservations, unless they are recent. Only a holder that has made progress may call it, because it may be waiting for a delayed write. */
  renew(): void {
    const nowMs = this.#core.ports.clock.monoMs();
    if (nowMs - this.#sentMs < RENEW_AFTER_MS) return;
    this.#sentMs = nowMs;
    for (const part of this.#held.values()) this.#send(part, () => {});
  }

  /** A reservation with another priority would delay the transaction's own writes. */
  beforeWrites(): void {
    this.#setPriority(this.#ownPriority);
  }

  /** Releases the reservations. A commit ends the reservations of its shards, but a transaction may end without one. */
  release(): void {
    for (const part of this.#held.values()) this.#send({ ...part, checks: [] }, () => {});
    this.#held.clear();
  }

  /** Leaders identify a reservation by its priority. */
  #setPriority(priority: number): void {
    if (priority !== this.#priority) this.release();
    this.#priority = priority;
  }

  #send(part: Part, done: () => void): void {
    const command = { op: Op.reserve, priority: this.#priority, part } as const;
    this.#core.submit(new Step(part.shard, command, this.#core.deadlineMs(TIMEOUT_MS), done));
  }
}
