import { type SortedSet, sortedSet } from '../sorted-tree.ts';
import { type KeyIndex, NO_ITEM } from './key-index.ts';
import type { PackedKey } from './packed-key.ts';

/** So many keys join the tree together, about a millisecond of work: one by one each would find it out of the cache. */
const BATCH = 1_024;

/** The items of an index in the order of their keys, for scans and the checkpoint. */
export class KeyOrder {
  readonly #keys: KeyIndex;
  readonly #tree: SortedSet<number>;
  #unordered: number[] = [];
  #last = NO_ITEM;
  /** From this item on, each key is above the one before it, as in a shard that is copied. A probe is below all items. */
  #risingFrom = NO_ITEM;

  constructor(keys: KeyIndex) {
    this.#keys = keys;
    this.#tree = sortedSet((left: number, right: number) =>
      left >= this.#risingFrom && right >= this.#risingFrom ? left - right : keys.compare(left, right),
    );
  }

  /** Items come as the index numbers them: each is above all before it. */
  add(item: number): void {
    if (this.#last === NO_ITEM || this.#keys.compare(this.#last, item) > 0) this.#risingFrom = item;
    this.#last = item;
    if (this.#unordered.push(item) === BATCH) this.#complete();
  }

  /** Items from `start` on, or with `reverse` those below it, backwards; undefined: all. No `add` meanwhile. */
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
