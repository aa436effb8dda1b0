import { assert, compareBytes, startsWithBytes } from '@flotilla/base';
import { assertSorted, putRecords } from '../sorted-records.ts';
import type { SortedRecords, StateSnapshot, StateStore } from '../state-store.ts';

const KEY_BYTES_MAX = 1_900;

type Visitor = (key: Uint8Array, value: Uint8Array) => boolean;

function visitCopies(key: Uint8Array, value: Uint8Array, visit: Visitor): boolean {
  const shouldContinue = visit(key, value);
  key.fill(0xee);
  value.fill(0xee);
  return shouldContinue;
}

/**
 * A `StateStore` in two sorted arrays, for tests and models of state machines. It has no commits, snapshots or crashes;
 * `MemoryStateStore` in the storage package simulates those. It overwrites returned buffers on the next call, as the
 * port allows, to expose callers that retain them.
 */
export class MemoryStore implements StateStore {
  /** In ascending order. `values` has the same order. */
  keys: Uint8Array[] = [];
  values: Uint8Array[] = [];
  #lent: Uint8Array | undefined;
  readonly #isZeroCopy: boolean;
  #visiting = false;

  /** Pass true to return stored buffers without copying, where speed matters more. */
  constructor(isZeroCopy = false) {
    this.#isZeroCopy = isZeroCopy;
  }

  #lend(bytes: Uint8Array): Uint8Array {
    if (this.#isZeroCopy) return bytes;
    this.#lent = bytes.slice();
    return this.#lent;
  }

  #enter(): void {
    assert(!this.#visiting, 'a scan callback must not call the store');
    this.#lent?.fill(0xee);
    this.#lent = undefined;
  }

  /** Returns the index of the first key at or above `key`. */
  #lowerBound(key: Uint8Array): number {
    let low = 0;
    let high = this.keys.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareBytes(this.keys[middle] as Uint8Array, key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #has(at: number, key: Uint8Array): boolean {
    const there = this.keys[at];
    return there !== undefined && compareBytes(there, key) === 0;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    this.#enter();
    const at = this.#lowerBound(key);
    return this.#has(at, key) ? this.#lend(this.values[at] as Uint8Array) : undefined;
  }

  scan(
    from: Uint8Array,
    to: Uint8Array | undefined,
    visit: Visitor,
    options?: { readonly reverse?: boolean },
  ): void {
    this.#enter();
    const begin = this.#lowerBound(from);
    const end = to === undefined ? this.keys.length : this.#lowerBound(to);
    const step = options?.reverse ? -1 : 1;
    this.#visiting = true;
    try {
      for (let at = options?.reverse ? end - 1 : begin; at >= begin && at < end; at += step) {
        const key = this.keys[at] as Uint8Array;
        const value = this.values[at] as Uint8Array;
        if (!(this.#isZeroCopy ? visit(key, value) : visitCopies(key.slice(), value.slice(), visit))) break;
      }
    } finally {
      this.#visiting = false;
    }
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.#enter();
    assert(key.length <= KEY_BYTES_MAX, () => `a key of ${key.length} bytes`);
    const at = this.#lowerBound(key);
    if (this.#has(at, key)) {
      this.values[at] = value.slice();
    } else {
      this.keys.splice(at, 0, key.slice());
      this.values.splice(at, 0, value.slice());
    }
  }

  ingest(sorted: SortedRecords): void {
    assertSorted(sorted, KEY_BYTES_MAX);
    assert(this.#lowerBound(sorted.from) >= this.#lowerBound(sorted.to), 'an ingested range must be empty');
    putRecords(this, sorted);
  }

  delete(key: Uint8Array): void {
    this.#enter();
    const at = this.#lowerBound(key);
    if (!this.#has(at, key)) return;
    this.keys.splice(at, 1);
    this.values.splice(at, 1);
  }

  deleteRange(from: Uint8Array, to: Uint8Array): void {
    this.#enter();
    const begin = this.#lowerBound(from);
    const count = this.#lowerBound(to) - begin;
    this.keys.splice(begin, count);
    this.values.splice(begin, count);
  }

  /** Does nothing, because state machine tests flush explicitly. */
  beforeCommit(): void {}

  readonly pendingBytes = 0;

  commit(done: (failure: Error | undefined) => void): void {
    done(undefined);
  }

  snapshot(): StateSnapshot | undefined {
    return undefined;
  }

  release(from: Uint8Array, to: Uint8Array): void {
    this.deleteRange(from, to);
  }

  /** Returns all pairs under a prefix with the prefix removed, as in a snapshot. */
  dump(prefix: Uint8Array): [Uint8Array, Uint8Array][] {
    const found: [Uint8Array, Uint8Array][] = [];
    this.keys.forEach((key, at) => {
      if (startsWithBytes(key, prefix))
        found.push([key.slice(prefix.length), (this.values[at] as Uint8Array).slice()]);
    });
    return found;
  }
}
