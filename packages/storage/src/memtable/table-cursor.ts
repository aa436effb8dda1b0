import { compareBytes } from '@flotilla/base';
import { NO_ITEM } from './key-index.ts';
import type { Memtable } from './memtable.ts';
import { PackedKey } from './packed-key.ts';

interface Part {
  readonly table: Memtable;
  readonly next: () => number;
  item: number;
  /** Undefined once the table has nothing more in the range. */
  key: Uint8Array | undefined;
}

const packedStart = new PackedKey();

/**
 * Merges the latest writes in [from, to) from several memtables, in either direction. They must not change
 * during the iteration.
 */
export class TableCursor {
  readonly #parts: readonly Part[];
  readonly #end: Uint8Array | undefined;
  readonly #reverse: boolean;
  #current: Part | undefined;

  /** `tables`: the newest first. `to` undefined: to the end. */
  constructor(tables: readonly Memtable[], from: Uint8Array, to: Uint8Array | undefined, reverse: boolean) {
    const start = reverse ? to : from;
    const filled = tables.filter(({ keyCount }) => keyCount > 0);
    const packed = start === undefined || filled.length === 0 ? undefined : packedStart.set(start);
    this.#end = reverse ? from : to;
    this.#reverse = reverse;
    this.#parts = filled.map((table) => ({
      table,
      next: table.walk(packed, reverse),
      item: NO_ITEM,
      key: undefined,
    }));
    for (const part of this.#parts) this.#step(part);
    this.#choose();
  }

  /** Undefined at the end. Valid until `advance`. */
  get key(): Uint8Array | undefined {
    return this.#current?.key;
  }

  /** Undefined if the key is deleted. */
  get value(): Uint8Array | undefined {
    return this.#current?.table.value(this.#current.item);
  }

  /** Negative if the cursor is before `key` in scan order, 0 at it, and positive after it or at the end. */
  compareTo(key: Uint8Array): number {
    const own = this.key;
    if (own === undefined) return 1;
    return this.#reverse ? compareBytes(key, own) : compareBytes(own, key);
  }

  advance(): void {
    if (this.#current !== undefined) this.#step(this.#current);
    this.#choose();
  }

  #choose(): void {
    this.#current = undefined;
    for (const part of this.#parts) {
      if (part.key === undefined) continue;
      const order = this.compareTo(part.key);
      if (order > 0) this.#current = part;
      // A newer table has the same key.
      else if (order === 0) this.#step(part);
    }
  }

  #step(part: Part): void {
    part.item = part.next();
    const key = part.item === NO_ITEM ? undefined : part.table.key(part.item);
    part.key = key !== undefined && this.#isInRange(key) ? key : undefined;
  }

  #isInRange(key: Uint8Array): boolean {
    if (this.#end === undefined) return true;
    const isBelow = compareBytes(key, this.#end) < 0;
    return this.#reverse ? !isBelow : isBelow;
  }
}
