import { type SortedSet, sortedSet } from '../memory/sorted-tree.ts';
import { type KeyIndex, NO_ITEM } from './key-index.ts';
import type { PackedKey } from './packed-key.ts';

/** Keys per batch of tree inserts, about 1 ms of work. Single inserts would each miss the CPU cache. */
const BATCH = 1_024;

/** The items of an index in the order of their keys, for scans and the flush. */
export class KeyOrder {
  readonly #keys: KeyIndex;
  readonly #tree: SortedSet<number>;
  #unordered: number[] = [];
  #last = NO_ITEM;
  /**
   * From this item on, keys were added in ascending order, as in a shard copy. The probe item is always below
   * it.
   */
  #risingFrom = NO_ITEM;

  constructor(keys: KeyIndex) {
    this.#keys = keys;
    this.#tree = sortedSet((left: number, right: number) =>
      left >= this.#risingFrom && right >= this.#risingFrom ? left - right : keys.compare(left, right),
    );
  }

  /** Adds an item. Items must be added in increasing order, as the index allocates them. */
  add(item: number): void {
    if (this.#last === NO_ITEM || this.#keys.compare(this.#last, item) > 0) this.#risingFrom = item;
    this.#last = item;
    if (this.#unordered.push(item) === BATCH) this.#complete();
  }

  /**
   * Iterates from `start`, or with `reverse` backwards from below it. Undefined means all items. `add`
   * invalidates the iterator.
   */
  walk(start: PackedKey | undefined, reverse: boolean): Iterator<readonly [item: number, unused: undefined]> {
    this.#complete();
    const first = start === undefined ? undefined : this.#keys.probe(start);
    const pair = [NO_ITEM, undefined];
    return reverse ? this.#tree.entriesReversed(first, pair, true) : this.#tree.entries(first, pair);
  }

  clear(): void {
    this.#tree.clear();
    this.#last = NO_ITEM;
    this.#risingFrom = NO_ITEM;
    this.#unordered = [];
  }

  #complete(): void {
    for (const item of this.#unordered) this.#tree.set(item, undefined);
    this.#unordered = [];
  }
}
