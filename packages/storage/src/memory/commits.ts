import { assert, must } from '@flotilla/base';
import type { Failpoint, Failpoints, TimerId, Timers } from '@flotilla/ports';

export interface MemoryWorld {
  readonly timers: Timers;
  /** How long the next sync takes; 0 completes it after the events of this turn. */
  readonly delayMs: () => number;
  /** Writes fail while this returns true. */
  readonly isFull?: () => boolean;
  readonly failpoints?: Failpoints | undefined;
}

export function takeFailpoint(world: MemoryWorld, point: Failpoint): boolean {
  return world.failpoints?.take(point) === true;
}

interface PendingCommit {
  readonly makeDurable: () => void;
  readonly done: (failure: Error | undefined) => void;
}

/**
 * Simulates the disk of the in-memory stores. One sync runs at a time and covers every commit that is pending
 * when it begins. Commits become durable atomically and in order.
 */
export class MemoryCommits {
  readonly #world: MemoryWorld;
  #pending: PendingCommit[] = [];
  #syncing = 0;
  #timer: TimerId | undefined;
  #stalled = false;
  #overdue = false;
  #dead = false;
  #failNext: Error | undefined;
  #failure: Error | undefined;

  constructor(world: MemoryWorld) {
    this.#world = world;
  }

  get pendingCount(): number {
    return this.#pending.length;
  }

  get #isFull(): boolean {
    return this.#world.isFull?.() === true;
  }

  get dead(): boolean {
    return this.#dead;
  }

  push(makeDurable: () => void, done: (failure: Error | undefined) => void): void {
    this.assertAlive();
    this.#pending.push({ makeDurable, done });
    if (this.#syncing === 0) this.#begin();
  }

  /** The next commit that would become durable fails instead, and with it every later one. */
  failNext(failure: Error): void {
    this.#failNext = failure;
  }

  /** Stalls the disk, so that nothing becomes durable until `resume`. */
  stall(): void {
    this.#stalled = true;
  }

  resume(): void {
    this.#stalled = false;
    if (!this.#overdue) return;
    this.#overdue = false;
    this.#complete();
  }

  /** Simulates a crash: the first `keep` pending commits become durable, and no more callbacks run. */
  crash(keep: number): void {
    this.assertAlive();
    assert(
      keep >= 0 && keep <= this.#pending.length,
      () => `${keep} of ${this.#pending.length} commits kept`,
    );
    this.#dead = true;
    if (this.#timer !== undefined) this.#world.timers.clear(this.#timer);
    if (this.#failure === undefined && this.#failNext === undefined && !this.#isFull) {
      for (let at = 0; at < keep; at++) must(this.#pending[at], 'a pending commit').makeDurable();
    }
    this.#pending = [];
  }

  assertAlive(): void {
    assert(!this.#dead, 'this store has crashed; use the one that the crash returned');
  }

  #begin(): void {
    this.#syncing = takeFailpoint(this.#world, 'sync-of-one') ? 1 : this.#pending.length;
    const delayMs = this.#world.delayMs();
    const complete = (): void => {
      this.#timer = undefined;
      if (this.#dead) return;
      if (this.#stalled) this.#overdue = true;
      else this.#complete();
    };
    if (delayMs > 0) this.#timer = this.#world.timers.set(delayMs, complete);
    else this.#world.timers.soon(complete);
  }

  #complete(): void {
    const finished = this.#pending.splice(0, this.#syncing);
    if (this.#isFull) this.#failNext ??= new Error('injected: no space left on device');
    if (this.#failure === undefined && this.#failNext !== undefined) this.#failure = this.#failNext;
    const failure = this.#failure;
    if (failure === undefined) for (const commit of finished) commit.makeDurable();
    this.#syncing = 0;
    if (this.#pending.length > 0) this.#begin();
    for (const commit of finished) {
      if (this.#dead) return;
      commit.done(failure);
    }
  }
}
