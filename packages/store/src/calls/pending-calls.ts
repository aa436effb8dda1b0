import type { StoreId } from '@flotilla/base';
import type { Random, TimerId, Timers } from '@flotilla/ports';

interface Pending<T> {
  readonly storeId: StoreId;
  readonly timer: TimerId;
  readonly done: (reply: T | undefined) => void;
}

/** Enough for the copy requests and steps of all moves into a store, plus a large cluster's cancellations. */
const PENDING_MAX = 4_096;

/**
 * Outstanding requests to other stores. Each completes exactly once: with its response, or with undefined on
 * timeout or disconnect.
 */
export class PendingCalls<T> {
  readonly #timers: Timers;
  readonly #pending = new Map<number, Pending<T>>();
  #lastId: number;

  /**
   * IDs start at a random value in each process run. A request from before a restart may still be in a Raft
   * log, and its response must not match a new request.
   */
  constructor(timers: Timers, random: Random) {
    this.#timers = timers;
    this.#lastId = random.u32() * 2 ** 20;
  }

  /** Sends a request and awaits its response. `send` returns false if it could not send. */
  open(
    storeId: StoreId,
    timeoutMs: number,
    send: (id: number) => boolean,
    done: (reply: T | undefined) => void,
  ): void {
    const id = ++this.#lastId;
    if (this.#pending.size >= PENDING_MAX || !send(id)) {
      // Defer the callback to avoid re-entering the caller.
      this.#timers.soon(() => done(undefined));
      return;
    }
    const timer = this.#timers.set(timeoutMs, () => this.#end(id, undefined));
    this.#pending.set(id, { storeId, timer, done });
  }

  /** Delivers a store's response. Late responses are ignored. */
  settle(storeId: StoreId, id: number, reply: T): void {
    if (this.#pending.get(id)?.storeId === storeId) this.#end(id, reply);
  }

  peerDown(storeId: StoreId): void {
    for (const [id, pending] of [...this.#pending]) {
      if (pending.storeId === storeId) this.#end(id, undefined);
    }
  }

  #end(id: number, reply: T | undefined): void {
    const pending = this.#pending.get(id);
    if (pending === undefined) return;
    this.#timers.clear(pending.timer);
    this.#pending.delete(id);
    pending.done(reply);
  }
}
