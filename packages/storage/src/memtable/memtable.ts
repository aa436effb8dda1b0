import { compareBytes } from '@flotilla/base';
import { contains, type KeyRange } from '../key-range.ts';
import { IngestedBatches } from './ingested-batches.ts';
import { KeyIndex, NO_ITEM } from './key-index.ts';
import { KeyOrder } from './key-order.ts';
import { PackedKey } from './packed-key.ts';
import { ValueCells } from './value-cells.ts';

/** Fields of each key: the location and length of its value, the transaction that wrote it, and its former length. */
const Field = { cell: 0, length: 1, transaction: 2, former: 3 } as const;
const FIELD_COUNT = 4;

/** Special length: a tombstone. */
const DELETED = -1;
/** Special length: no entry, because the key's only write was rolled back or moved to the next memtable. */
const UNWRITTEN = -2;

const packed = new PackedKey();

/**
 * Holds the latest write of each key since the last flush began, so overwrites cost no extra memory or
 * disk writes. Replaced values are kept while their transaction is open, because a flush can begin at
 * any time and must contain only whole transactions.
 */
export class Memtable {
  /** The ingested batches. They are not items, and do not count in `bytes`. */
  readonly batches: IngestedBatches = new IngestedBatches();
  readonly #keys = new KeyIndex(FIELD_COUNT);
  readonly #order = new KeyOrder(this.#keys);
  readonly #values: ValueCells;
  #transaction = 0;
  /** For each key of the open transaction: its item, and the cell and length that it had before. */
  readonly #replaced: number[] = [];
  #replacedEnd = 0;

  /** `fullBytes` is the size at which its owner seals it. */
  constructor(fullBytes?: number) {
    this.#values = new ValueCells(fullBytes);
  }

  get keyCount(): number {
    return this.#keys.size;
  }

  /** Memory that keys and values take. */
  get bytes(): number {
    return this.#keys.bytes + this.#values.bytes;
  }

  /** The item of a key that was put or deleted here, else `NO_ITEM`. */
  find(key: PackedKey): number {
    const item = this.#keys.find(key);
    return item !== NO_ITEM && this.#isWritten(item) ? item : NO_ITEM;
  }

  /** Whether any write or batch lies in the range. */
  touches({ from, to }: KeyRange): boolean {
    const item = this.walk(packed.set(from), false)();
    return (item !== NO_ITEM && compareBytes(this.key(item), to) < 0) || this.batches.overlaps(from, to);
  }

  /** Returns the key of an item, which is valid until the next call. */
  key(item: number): Uint8Array {
    return this.#keys.key(item);
  }

  /** Returns the value of an item, or undefined if the key is deleted. Valid until the table changes. */
  value(item: number): Uint8Array | undefined {
    const length = this.#keys.field(item, Field.length);
    return length < 0 ? undefined : this.#values.view(this.#keys.field(item, Field.cell), length);
  }

  /** The length of the key's value before its first write to this table; -1 only if it certainly had none. */
  formerLength(item: number): number {
    return this.#keys.field(item, Field.former);
  }

  /**
   * Copies the value into the open transaction; undefined deletes the key. `formerLength` is called for a key's first write,
   * before the write takes effect.
   */
  write(key: PackedKey, value: Uint8Array | undefined, formerLength: (newLength: number) => number): void {
    const keys = this.#keys;
    const cell = value === undefined ? 0 : this.#values.add(value);
    let item = keys.find(key);
    const former =
      item !== NO_ITEM && this.#isWritten(item) ? this.formerLength(item) : formerLength(value?.length ?? 0);
    if (item === NO_ITEM) {
      item = keys.add(key);
      this.#order.add(item);
      this.#keep(item, 0, UNWRITTEN);
    } else if (keys.field(item, Field.transaction) === this.#transaction) {
      this.#free(keys.field(item, Field.cell), keys.field(item, Field.length));
    } else {
      this.#keep(item, keys.field(item, Field.cell), keys.field(item, Field.length));
    }
    keys.setField(item, Field.cell, cell);
    keys.setField(item, Field.length, value === undefined ? DELETED : value.length);
    keys.setField(item, Field.transaction, this.#transaction);
    keys.setField(item, Field.former, former);
  }

  /** Ends the open transaction. */
  commit(): void {
    const replaced = this.#replaced;
    for (let at = 0; at < this.#replacedEnd; at += 3) {
      this.#free(replaced[at + 1] as number, replaced[at + 2] as number);
    }
    this.#replacedEnd = 0;
    this.#transaction++;
    this.batches.commit();
  }

  /** Undoes the open transaction within a range. */
  rollBack(range: KeyRange): void {
    const replaced = this.#replaced.slice(0, this.#replacedEnd);
    this.#replacedEnd = 0;
    for (let at = 0; at < replaced.length; at += 3) {
      const [item, cell, length] = replaced.slice(at, at + 3) as [number, number, number];
      if (contains(range, this.key(item))) this.#restore(item, cell, length);
      else this.#keep(item, cell, length);
    }
    this.batches.rollBack(range);
  }

  /** Moves the open transaction to `next`. The committed writes remain and are immutable from now on. */
  seal(next: Memtable): void {
    const replaced = this.#replaced;
    for (let at = 0; at < this.#replacedEnd; at += 3) {
      const item = replaced[at] as number;
      const length = replaced[at + 2] as number;
      const former = length === UNWRITTEN ? this.formerLength(item) : length;
      next.write(packed.set(this.key(item)), this.value(item), () => former);
      this.#restore(item, replaced[at + 1] as number, length);
    }
    this.#replacedEnd = 0;
    this.batches.seal(next.batches);
  }

  /**
   * Returns a function that yields items in key order and then `NO_ITEM`: from `start`, or with `reverse`
   * backwards from below it. Undefined means all items. The memtable must not change during the iteration.
   */
  walk(start: PackedKey | undefined, reverse: boolean): () => number {
    const items = this.#order.walk(start, reverse);
    return () => {
      for (let step = items.next(); step.done !== true; step = items.next()) {
        if (this.#isWritten(step.value[0])) return step.value[0];
      }
      return NO_ITEM;
    };
  }

  /** Empties a sealed memtable and frees the memory of its values. The key index is kept for reuse. */
  clear(): void {
    this.#keys.clear();
    this.#order.clear();
    this.#values.clear();
    this.#transaction = 0;
  }

  #isWritten(item: number): boolean {
    return this.#keys.field(item, Field.length) !== UNWRITTEN;
  }

  #keep(item: number, cell: number, length: number): void {
    this.#replaced[this.#replacedEnd++] = item;
    this.#replaced[this.#replacedEnd++] = cell;
    this.#replaced[this.#replacedEnd++] = length;
  }

  #restore(item: number, cell: number, length: number): void {
    const keys = this.#keys;
    this.#free(keys.field(item, Field.cell), keys.field(item, Field.length));
    keys.setField(item, Field.cell, cell);
    keys.setField(item, Field.length, length);
    keys.setField(item, Field.transaction, this.#transaction - 1);
  }

  #free(cell: number, length: number): void {
    if (length >= 0) this.#values.free(cell, length);
  }
}
