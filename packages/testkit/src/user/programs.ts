import { UsageError, type VirtualTime } from '@flotilla/base';
import { realTimers } from '@flotilla/transport';
import { ProcessGate } from '../world/process-gate.ts';

/**
 * Runs asynchronous user programs on virtual time. After each event that may have settled a promise, time
 * stops until the microtask queue is empty, when every program is waiting again or has ended. Programs that
 * wait only for the cluster are therefore deterministic for a given seed.
 */

interface Program {
  readonly fail: (error: Error) => void;
}

interface Sleep {
  readonly ms: number;
  readonly endMs: number;
}

/** Yields to the real event loop after this many events, even if no program was woken. */
const EVENTS_AT_ONCE_MAX = 10_000;

/** Wakes the programs after each event in a client process, since it may have settled a promise. */
export class WakingGate extends ProcessGate {
  readonly #wake: () => void;

  constructor(wake: () => void) {
    super();
    this.#wake = wake;
  }

  override enter(callback: () => void): void {
    super.enter(callback);
    this.#wake();
  }
}

export class Programs {
  /** Describes the pending calls for the timeout error. */
  readonly #describeOpen: () => string;
  readonly #time: VirtualTime;
  readonly #open = new Set<Program>();
  #isDriving = false;
  #isWoken = false;
  readonly #sleeps = new Set<Sleep>();
  #extendedMs = 0;
  /** The time before which no limit runs. */
  #exemptUntilMs = 0;
  /** The fatal error. Once it is set, no program runs. */
  #failure: Error | undefined;
  /** Builds the error that all programs receive when a check fails. */
  readonly #explain: (error: unknown) => Error;

  constructor(time: VirtualTime, describeOpen: () => string, explain: (error: unknown) => Error) {
    this.#time = time;
    this.#describeOpen = describeOpen;
    this.#explain = explain;
  }

  /** True while a program runs, so that virtual time passes. */
  get isRunning(): boolean {
    return this.#open.size > 0;
  }

  /** The sleeps that have not ended. */
  get sleeps(): ReadonlySet<Sleep> {
    return this.#sleeps;
  }

  /** Signals an event that a program may be waiting for. */
  wake(): void {
    this.#isWoken = true;
  }

  /** Runs events until the program ends, for at most `withinMs` of virtual time. */
  run<T>(program: () => PromiseLike<T> | T, withinMs: number): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      if (this.#failure !== undefined) {
        reject(this.#failure);
        return;
      }
      let limit = 0;
      const end = (): boolean => {
        this.#time.clear(limit);
        return this.#open.delete(entry);
      };
      const entry: Program = {
        fail: (error) => {
          if (end()) reject(error);
        },
      };
      const setLimit = (atMs: number): void => {
        const extendedMs = this.#extendedMs;
        limit = this.#time.set(atMs - this.#time.monoMs(), () => {
          if (this.#extendedMs > extendedMs) setLimit(atMs + this.#extendedMs - extendedMs);
          else entry.fail(this.#stuck(withinMs));
        });
      };
      setLimit(Math.max(this.#time.monoMs(), this.#exemptUntilMs) + withinMs);
      this.#open.add(entry);
      if (!this.#isDriving) void this.#drive();
      // A synchronous exception also rejects only this program.
      new Promise<T>((settle) => settle(program())).then(
        (value) => {
          if (end()) resolve(value);
        },
        (error) => {
          if (end()) reject(error);
        },
      );
    });
  }

  /** Gives the running programs more time, for a wait that they have not asked for. */
  extend(ms: number): void {
    this.#extendedMs += ms;
  }

  /** Excludes the next `ms` from the limits of all programs, including those that start meanwhile. */
  exempt(ms: number): void {
    this.extend(ms);
    this.#exemptUntilMs = this.#time.monoMs() + ms;
  }

  /** Resolves after `ms` of virtual time. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const sleep = { ms, endMs: this.#time.monoMs() + ms };
      this.#sleeps.add(sleep);
      this.#time.set(ms, () => {
        this.#sleeps.delete(sleep);
        this.wake();
        resolve();
      });
    });
  }

  /** Ends every program with this error. */
  end(error: Error): void {
    this.#failure ??= error;
    for (const program of [...this.#open]) program.fail(this.#failure);
  }

  async #drive(): Promise<void> {
    this.#isDriving = true;
    for (;;) {
      await microtasksDone();
      if (this.#open.size === 0) break;
      try {
        this.#runUntilWoken();
      } catch (error) {
        this.end(this.#explain(error));
      }
    }
    this.#isDriving = false;
  }

  #runUntilWoken(): void {
    this.#isWoken = false;
    const before = this.#open.size;
    for (let events = 0; events < EVENTS_AT_ONCE_MAX && !this.#isWoken; events++) {
      this.#time.runNext();
      // A program that timed out has ended without being woken.
      if (this.#open.size !== before) return;
    }
  }

  #stuck(withinMs: number): UsageError {
    const waits = this.#sleeps.size > 0 ? `${this.#sleeps.size} pauses and ` : '';
    return new UsageError(
      `the program has not ended within ${withinMs} ms of virtual time; ` +
        `it waits for ${waits}${this.#describeOpen()}: ` +
        'inspect story(), increase withinMs, or make sure that the program waits only on this cluster',
    );
  }
}

/** Resolves when no microtask is left. */
function microtasksDone(): Promise<void> {
  return new Promise((resolve) => realTimers.setImmediate(resolve));
}
