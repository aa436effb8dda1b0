import { recordCacheLimits } from '../limits.ts';
import { BYTES_PER_KEY } from '../memory-budget.ts';
import { KeyIndex, NO_ITEM } from './key-index.ts';
import type { PackedKey } from './packed-key.ts';
import { ValueCells } from './value-cells.ts';

const Field = { cell: 0, length: 1 } as const;
const FIELD_COUNT = 2;
/** Special length: the key has no value. Its cell field holds the epoch in which that was so. */
const ABSENT = -1;
/** Special length: the value is not cached. */
const UNKNOWN = -2;

/** A part of the record cache that is freed as a whole. */
export class CacheGeneration {
  readonly #keys = new KeyIndex(FIELD_COUNT);
  readonly #values = new ValueCells();
  readonly #bytesMax: number;
  #epoch = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#keys.bytes + this.#values.bytes;
  }

  /** The value, valid until the cache changes, or undefined if the key has none. A miss says nothing about the key. */
  get(key: PackedKey): Uint8Array | undefined | 'miss' {
    const keys = this.#keys;
    const item = keys.find(key);
    const length = item === NO_ITEM ? UNKNOWN : keys.field(item, Field.length);
    if (length === UNKNOWN) return 'miss';
    const cell = keys.field(item, Field.cell);
    if (length === ABSENT) return cell === this.#epoch ? undefined : 'miss';
    return this.#values.view(cell, length);
  }

  get isFull(): boolean {
    return Math.max(this.#keys.size * BYTES_PER_KEY, this.bytes) >= this.#bytesMax;
  }

  /** Adds the latest value (undefined if absent) of a key that `get` has just missed. */
  add(key: PackedKey, value: Uint8Array | undefined): void {
    const keys = this.#keys;
    const item = keys.find(key);
    this.#fill(item === NO_ITEM ? keys.add(key) : item, value);
  }

  /** Records a put, or a delete if `value` is undefined. */
  written(key: PackedKey, value: Uint8Array | undefined): void {
    const keys = this.#keys;
    const item = keys.find(key);
    if (item === NO_ITEM) return;
    const length = keys.field(item, Field.length);
    if (length >= 0) this.#values.free(keys.field(item, Field.cell), length);
    // A value of the same length reuses the cell that was just freed.
    const hasCapacity = value === undefined || value.length === length || this.bytes < this.#bytesMax;
    if (hasCapacity) this.#fill(item, value);
    else keys.setField(item, Field.length, UNKNOWN);
  }

  forget(key: PackedKey): void {
    const item = this.#keys.find(key);
    if (item !== NO_ITEM) this.#keys.setField(item, Field.length, UNKNOWN);
  }

  /** Records that absent keys may have got values, without naming them. */
  forgetAbsent(): void {
    this.#epoch = (this.#epoch + 1) | 0;
  }

  #fill(item: number, value: Uint8Array | undefined): void {
    const isKept = value !== undefined && value.length <= recordCacheLimits.valueBytesMax;
    this.#keys.setField(item, Field.cell, isKept ? this.#values.add(value) : this.#epoch);
    const otherwise = value === undefined ? ABSENT : UNKNOWN;
    this.#keys.setField(item, Field.length, isKept ? value.length : otherwise);
  }
}
