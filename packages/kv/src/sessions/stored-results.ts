import { EMPTY_BYTES } from '@flotilla/base';
import type { Outcome } from '../commands/outcome.ts';

/** Field offsets of a result in the flat array. */
const Field = { seq: 0, status: 1, version: 2 } as const;
const FIELD_COUNT = 3;
/** Maximum spare capacity, in results, retained after results are dropped. */
const SPARE_MAX = 64;
/** Approximate memory per array element (including growth headroom) and per extra payload. */
const NUMBER_MEMORY_BYTES = 12;
const EXTRA_MEMORY_BYTES = 128;

/**
 * The results of one session row, ordered by sequence number. They are stored in a reused flat array, because
 * one object per result would live long enough to make garbage collection expensive.
 */
export class StoredResults {
  readonly #numbers: number[] = [];
  #first = 0;
  #end = 0;
  /** Extra payloads by sequence number. Most results have none. */
  #extras: Map<number, Uint8Array> | undefined;
  #extraBytes = 0;

  get count(): number {
    return (this.#end - this.#first) / FIELD_COUNT;
  }

  get extraCount(): number {
    return this.#extras?.size ?? 0;
  }

  get extraBytes(): number {
    return this.#extraBytes;
  }

  get memoryBytes(): number {
    return (
      NUMBER_MEMORY_BYTES * this.#numbers.length + EXTRA_MEMORY_BYTES * this.extraCount + this.#extraBytes
    );
  }

  /** Returns the sequence number at an index below `count`. */
  seqAt(index: number): number {
    return this.#field(index, Field.seq);
  }

  outcomeAt(index: number): Outcome {
    return {
      status: this.#field(index, Field.status) as Outcome['status'],
      version: this.#field(index, Field.version),
      extra: this.#extras?.get(this.seqAt(index)) ?? EMPTY_BYTES,
    };
  }

  find(seq: number): Outcome | undefined {
    const index = this.#lowerBound(seq);
    return index < this.count && this.seqAt(index) === seq ? this.outcomeAt(index) : undefined;
  }

  /** Records the result of a command. `seq` must not have a result yet. */
  add(seq: number, { status, version, extra }: Readonly<Outcome>): void {
    const numbers = this.#numbers;
    const at = this.#first + FIELD_COUNT * this.#lowerBound(seq);
    if (this.#end === numbers.length) numbers.push(0, 0, 0);
    for (let from = this.#end - 1; from >= at; from--) numbers[from + FIELD_COUNT] = numbers[from] as number;
    this.#end += FIELD_COUNT;
    numbers[at + Field.seq] = seq;
    numbers[at + Field.status] = status;
    numbers[at + Field.version] = version;
    if (extra.length === 0) return;
    this.#extras ??= new Map();
    this.#extras.set(seq, extra);
    this.#extraBytes += extra.length;
  }

  dropBelow(floor: number): void {
    for (; this.#first < this.#end && this.seqAt(0) < floor; this.#first += FIELD_COUNT) {
      this.#extraBytes -= this.#extras?.get(this.seqAt(0))?.length ?? 0;
      this.#extras?.delete(this.seqAt(0));
    }
    // Compact only once half of the results are dropped. Compacting on every call would be quadratic.
    const rest = this.#end - this.#first;
    if (rest > this.#first) return;
    const numbers = this.#numbers;
    for (let at = 0; at < rest; at++) numbers[at] = numbers[this.#first + at] as number;
    this.#first = 0;
    this.#end = rest;
    if (numbers.length > rest + FIELD_COUNT * SPARE_MAX) numbers.length = rest;
  }

  /** Returns the index of the first result at or above `seq`. */
  #lowerBound(seq: number): number {
    let high = this.count;
    // Fast path: most commands are newer than all stored results.
    if (high === 0 || this.seqAt(high - 1) < seq) return high;
    let low = 0;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.seqAt(middle) < seq) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #field(index: number, field: number): number {
    return this.#numbers[this.#first + FIELD_COUNT * index + field] as number;
  }
}
