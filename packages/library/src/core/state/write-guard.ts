import { compareBytes } from '@flotilla/base';
import { hasFeature } from '../features.ts';
import type { Versions } from '../formats.ts';
import { HASHED_BYTES_PER_MS } from '../limits.ts';

/** The first call of each function costs two snapshots, which block the node for too long above this size. */
const CHECKED_BYTES_MAX = 2 * 1_048_576;
const ALLOWANCE_BYTES = 1_048_576;
/** Added to the size of each snapshot, which bounds their number. */
const OVERHEAD_BYTES = 256;
/** All further functions share one allowance. */
const FUNCTIONS_MAX = 256;

export const AVOID_WRITES = 'work on a copy, as with toSorted instead of sort, or change it in apply';

/** An object in memory, as the guard needs it. */
export interface GuardedState {
  /** The size of the stored snapshot. */
  readonly snapshotBytes: number;
  encode(versions: Versions): Uint8Array;
  /** Continues with the restored snapshot, unless that has other data. Returns whether it does. */
  revert(snapshot: Uint8Array, versions: Versions): boolean;
}

/** What the checks of one function may still encode, as of `atMs`. */
interface Allowance {
  bytes: number;
  atMs: number;
  hasWritten: boolean;
}

/** Undoes the writes of queries and `validate` to an object in memory, by comparing snapshots around a sample of calls. */
export class WriteGuard {
  readonly #state: GuardedState;
  readonly #now: () => number;
  readonly #allowances = new Map<string, Allowance>();
  /** That of the object, until it may have changed. */
  #snapshot: Uint8Array | undefined;
  #warning: string | undefined;

  constructor(state: GuardedState, now: () => number) {
    this.#state = state;
    this.#now = now;
  }

  get warning(): string | undefined {
    return this.#warning;
  }

  /** Must be called before a command, a raise or a load changes the object. */
  forget(): void {
    this.#snapshot = undefined;
  }

  /** `call` runs the application's function `source` once, and does not throw. */
  run<T>(
    what: 'a query' | 'validate',
    source: { readonly name: string },
    versions: Versions,
    call: () => T,
  ): { result: T; hasWritten: boolean } {
    const allowance = this.#allowanceOf(source);
    const isSampled = allowance.bytes > 0 && this.#state.snapshotBytes <= CHECKED_BYTES_MAX;
    const isUndone = what === 'a query' || hasFeature(versions.format, 'undoneWrites');
    if (!isUndone || !(isSampled || allowance.hasWritten)) {
      this.forget();
      return { result: call(), hasWritten: false };
    }
    const before = this.#snapshot ?? this.#take(versions, allowance);
    const result = call();
    this.#snapshot = this.#take(versions, allowance);
    const hasWritten = compareBytes(before, this.#snapshot) !== 0;
    if (hasWritten) {
      allowance.hasWritten = true;
      this.forget();
      const outcome = this.#state.revert(before, versions)
        ? 'each such write costs a restore'
        : 'the write remains, because snapshot and restore do not reproduce the former state';
      this.#warning = `${what} has changed the state, and ${outcome}: ${AVOID_WRITES}`;
    }
    return { result, hasWritten };
  }

  /** A closure is often created again for each call, so its text identifies it. Bound functions differ only in name. */
  #allowanceOf(source: { readonly name: string }): Allowance {
    const allowances = this.#allowances;
    const nowMs = this.#now();
    const text = source.name + Function.prototype.toString.call(source);
    const key = allowances.size < FUNCTIONS_MAX || allowances.has(text) ? text : '';
    const allowance = allowances.getOrInsert(key, { bytes: ALLOWANCE_BYTES, atMs: nowMs, hasWritten: false });
    const earned = ((nowMs - allowance.atMs) * HASHED_BYTES_PER_MS) / allowances.size;
    allowance.bytes = Math.min(allowance.bytes + earned, ALLOWANCE_BYTES);
    allowance.atMs = nowMs;
    return allowance;
  }

  #take(versions: Versions, allowance: Allowance): Uint8Array {
    let snapshot: Uint8Array = new Uint8Array();
    try {
      snapshot = this.#state.encode(versions);
    } catch {
      // A node whose snapshots fail reports that elsewhere, and still answers.
    }
    allowance.bytes -= Math.max(snapshot.length, this.#state.snapshotBytes) + OVERHEAD_BYTES;
    return snapshot;
  }
}
