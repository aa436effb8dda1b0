import { EMPTY_BYTES } from '@flotilla/base';
import type { Scope } from '../calls/scope.ts';
import { sleep } from '../calls/timer.ts';
import { NamedLock } from '../leases/lock.ts';
import { watch } from '../watch/watch.ts';
import { parseTimerKey, TIMERS } from './layout.ts';

/** How long new jobs can wait if the holder dies. */
const TTL_MS = 3_000;
const WATCH_RETRY_MS = 1_000;

interface IdleEvents {
  /** The worker must scan, because it has the lock or because its watch has started. */
  onTurn(): void;
  /** A timer with this time was written. */
  onTimer(at: number): void;
  onError(error: unknown): void;
}

/**
 * Idle workers wait for a lock, and only its holder watches the timers. A new job therefore wakes one worker.
 * The lock only saves work: no invariant depends on it.
 */
export class IdleLock {
  readonly #scope: Scope;
  readonly #events: IdleEvents;
  #turn: { readonly left: AbortController; isHeld: boolean } | undefined;
  /** Resolves when every turn so far has released the lock. */
  #ended: Promise<unknown> = Promise.resolve();
  #isWatching = false;

  constructor(scope: Scope, events: IdleEvents) {
    this.#scope = scope;
    this.#events = events;
  }

  get isHeld(): boolean {
    return this.#turn?.isHeld === true;
  }

  get isWatching(): boolean {
    return this.#isWatching;
  }

  /** Starts to wait for the lock, unless the worker holds it or already waits. */
  enter(): void {
    if (this.#turn !== undefined) return;
    const turn = { left: new AbortController(), isHeld: false };
    this.#turn = turn;
    const held = this.#hold(turn.left, () => {
      turn.isHeld = true;
    });
    const ended = held
      .catch((error) => turn.left.signal.aborted || this.#events.onError(error))
      .then(() => {
        if (this.#turn === turn) this.#turn = undefined;
      });
    this.#ended = this.#ended.then(() => ended);
  }

  /** Releases the lock, or stops waiting for it. Never rejects. */
  leave(): Promise<unknown> {
    this.#turn?.left.abort();
    this.#turn = undefined;
    return this.#ended;
  }

  async #hold(left: AbortController, onHeld: () => void): Promise<void> {
    const { signal } = left;
    const lease = await new NamedLock(this.#scope, 'lock', 'idle').wait(EMPTY_BYTES, { ttl: TTL_MS, signal });
    lease.signal.addEventListener('abort', () => left.abort());
    onHeld();
    while (!signal.aborted && !lease.signal.aborted) {
      this.#events.onTurn();
      // The holder also polls, so a failed watch only delays jobs.
      await this.#follow(signal).catch(() => sleep(this.#scope.core, WATCH_RETRY_MS, signal));
    }
    await lease[Symbol.asyncDispose]();
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const events = watch(this.#scope, { prefix: TIMERS, signal });
    await events.ready;
    this.#events.onTurn();
    this.#isWatching = true;
    try {
      for await (const { type, key } of events) {
        const at = type === 'put' ? parseTimerKey(key)?.at : undefined;
        if (at !== undefined) this.#events.onTimer(at);
      }
    } finally {
      this.#isWatching = false;
    }
  }
}
