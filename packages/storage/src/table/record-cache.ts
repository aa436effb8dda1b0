import { recordCacheLimits } from '../limits.ts';
import { KeyIndex, NO_ITEM } from './key-index.ts';
import type { PackedKey } from './packed-key.ts';
import { ValueCells } from './value-cells.ts';

const Field = { cell: 0, length: 1 } as const;
const FIELD_COUNT = 2;
/** In place of a length: the key has no value, … */
const ABSENT = -1;
/** … or the cache says nothing about it until it is written. */
const UNKNOWN = -2;
/** A full cache begins anew after so many misses for each of its keys. */
const MISSES_PER_KEY = 4;

/**
 * The newest values of keys that were read (decision 44). It sees every write, so what it has needs no look at tables or disk.
 *
 * Nothing is evicted one by one. When it is full it takes no more, and once that has cost enough misses it forgets all: so
 * it follows a working set that moves, and where that is far larger than the cache only one read in five pays for a copy.
 */
export class RecordCache {
  readonly #keys = new KeyIndex(FIELD_COUNT);
  readonly #values = new ValueCells();
  #missesWhileFull = 0;

  get bytes(): number {
    return this.#keys.bytes + this.#values.bytes;
  }

  /** The value, valid until the cache changes, or undefined if the key has none. A miss says nothing about the key. */
  get(key: PackedKey): Uint8Array | undefined | 'miss' {
    const keys = this.#keys;
    const item = keys.find(key);
    const length = item === NO_ITEM ? UNKNOWN : keys.field(item, Field.length);
    if (length === UNKNOWN) return 'miss';
    return length === ABSENT ? undefined : this.#values.view(keys.field(item, Field.cell), length);
  }

  /** `get` has just missed this key, and this is its newest value, or undefined for none. */
  offer(key: PackedKey, value: Uint8Array | undefined): void {
    const keys = this.#keys;
    if (keys.size >= recordCacheLimits.keysMax || this.bytes >= recordCacheLimits.bytesMax) {
      if (++this.#missesWhileFull >= MISSES_PER_KEY * keys.size) this.clear();
      return;
    }
    const item = keys.find(key);
    this.#fill(item === NO_ITEM ? keys.add(key) : item, value);
  }

  /** The key was put, or with undefined deleted. */
  written(key: PackedKey, value: Uint8Array | undefined): void {
    const keys = this.#keys;
    const item = keys.find(key);
    if (item === NO_ITEM) return;
    const length = keys.field(item, Field.length);
    if (length >= 0) this.#values.free(keys.field(item, Field.cell), length);
    // One of the same length takes the cell that was just freed.
    const hasRoom = value === undefined || value.length === length || this.bytes < recordCacheLimits.bytesMax;
    if (hasRoom) this.#fill(item, value);
    else keys.setField(item, Field.length, UNKNOWN);
  }

  clear(): void {
    this.#keys.clear();
    this.#values.clear();
    this.#missesWhileFull = 0;
  }

  #fill(item: number, value: Uint8Array | undefined): void {
    const isKept = value !== undefined && value.length <= recordCacheLimits.valueBytesMax;
    if (isKept) this.#keys.setField(item, Field.cell, this.#values.add(value));
    const otherwise = value === undefined ? ABSENT : UNKNOWN;
    this.#keys.setField(item, Field.length, isKept ? value.length : otherwise);
  }
}
