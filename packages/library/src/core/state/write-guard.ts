import { compareBytes } from '@flotilla/base';
import { hasFeature } from '../features.ts';
import type { Versions } from '../formats.ts';
import { ADVISED_SNAPSHOT_BYTES, HASHED_BYTES_PER_MS } from '../limits.ts';

/** The checks may exceed the rate of hashing by this much. */
const BURST_BYTES = 4 * 1_048_576;
/** Added to the size of each snapshot, which bounds their number. */
const OVERHEAD_BYTES = 256;
const WRITERS_MAX = 64;
/** A running node repeats commands that took up to this long, plus 100 ms per MB, which is about the cost of a snapshot. */
const REPLAY_MS = 50;
const REPLAY_BYTES_PER_MS = 10_000;

export const AVOID_WRITES = 'work on a copy, as with toSorted instead of sort, or change it in apply';

/** An object in memory, as the guard needs it. */
export interface GuardedState {
  /** The size of the stored snapshot. */
  readonly snapshotBytes: number;
  /** The time that `apply` took for the commands since. */
  readonly journalMs: number;
  /** False while `restore` changes the data, so that a rebuild could lose some. */
  readonly isRestorable: boolean;
  encode(versions: Versions): Uint8Array;
}

/**
 * Undoes the writes of queries and `validate` to an object in memory. It compares snapshots around as many calls as its
 * allowance covers. After any other call, it rebuilds the object before that is stored.
 */
export class WriteGuard {
  readonly #state: GuardedState;
  readonly #now: () => number;
  readonly #rebuild: () => void;
  /** The source texts of the functions that have written. */
  readonly #writers = new Set<string>();
  /** That of the object, until it may have changed. */
  #snapshot: Uint8Array | undefined;
  #hasUncheckedCalls = false;
  /** When the allowance will be whole again. */
  #paidAtMs = Number.NEGATIVE_INFINITY;
  #warning: string | undefined;

  constructor(state: GuardedState, now: () => number, rebuild: () => void) {
    this.#state = state;
    this.#now = now;
    this.#rebuild = rebuild;
  }

  get warning(): string | undefined {
    return this.#warning;
  }

  /** Must be called before a command, a raise or a rebuild changes the object. */
  forget(): void {
    this.#snapshot = undefined;
  }

  /** `call` runs the application's function `source` once, and does not throw. */
  run<T>(
    what: 'a query' | 'validate',
    source: unknown,
    versions: Versions,
    call: () => T,
  ): { result: T; hasWritten: boolean } {
    const isUndone = hasFeature(versions.format, 'undoneWrites');
    if ((what === 'validate' && !isUndone) || !this.#isChecked(source)) {
      this.forget();
      this.#hasUncheckedCalls ||= isUndone;
      return { result: call(), hasWritten: false };
    }
    const before = this.#snapshot ?? this.#takePaid(versions);
    const result = call();
    this.#snapshot = this.#takePaid(versions);
    const hasWritten = compareBytes(before, this.#snapshot) !== 0;
    if (hasWritten) {
      if (this.#writers.size < WRITERS_MAX) this.#writers.add(String(source));
      this.#warning = `${what} has changed the state, and each such write costs a rebuild: ${AVOID_WRITES}`;
      this.#undo();
    }
    return { result, hasWritten };
  }

  /** Must be called before the object is stored or hashed. A node that closes can afford a long replay. */
  repair(versions: Versions, isClosing: boolean): void {
    const { snapshotBytes, journalMs, isRestorable } = this.#state;
    if (!this.#hasUncheckedCalls || !isRestorable) return;
    if (!isClosing && journalMs > REPLAY_MS + snapshotBytes / REPLAY_BYTES_PER_MS) return;
    const before = this.#snapshot ?? this.#take(versions);
    this.#undo();
    if (compareBytes(before, this.#take(versions)) === 0) return;
    this.#warning ??=
      'a query or validate has changed the state, or apply is not deterministic. The node has rebuilt the state ' +
      `from its commands, but earlier results may have been wrong: ${AVOID_WRITES}`;
  }

  #isChecked(source: unknown): boolean {
    if (!this.#state.isRestorable) return false;
    if (this.#writers.size > 0 && this.#writers.has(String(source))) return true;
    const owedBytes = (this.#paidAtMs - this.#now()) * HASHED_BYTES_PER_MS;
    return owedBytes < BURST_BYTES && this.#state.snapshotBytes <= ADVISED_SNAPSHOT_BYTES;
  }

  #undo(): void {
    this.#hasUncheckedCalls = false;
    this.#rebuild();
  }

  #takePaid(versions: Versions): Uint8Array {
    const snapshot = this.#take(versions);
    const bytes = Math.max(snapshot.length, this.#state.snapshotBytes) + OVERHEAD_BYTES;
    this.#paidAtMs = Math.max(this.#paidAtMs, this.#now()) + bytes / HASHED_BYTES_PER_MS;
    return snapshot;
  }

  /** A node whose snapshots fail reports that elsewhere, and still answers. */
  #take(versions: Versions): Uint8Array {
    try {
      return this.#state.encode(versions);
    } catch {
      return new Uint8Array();
    }
  }
}
