import { binaryText, compareBytes } from '@flotilla/base';
import type { ScanOptions, StateView } from '@flotilla/ports';
import type { ItemHandle } from '../items/item-handle.ts';
import { keyUnder } from '../records/keys.ts';
import { EXPIRED_RECORD, isExpired, recordExpiresAt } from '../records/record-format.ts';
import type { ShardCopy } from '../shards/shard-copy.ts';

/** The memory of an image apart from its key and its record. */
const IMAGE_OVERHEAD_BYTES = 160;

type Visitor = Parameters<StateView['scan']>[2];

/** What the copies of one pin share. */
export interface PinScope {
  covers(name: string): boolean;
  addBytes(bytes: number): void;
}

/**
 * The records of one generation of a shard, as they were when it was pinned. An image is the former record of a key that has
 * changed since, and replaces the stored one. The image of an absent key is an expired record. Readers omit it, and their limit on
 * expired records then also bounds the work for keys that were inserted later. It is dropped when the key is deleted again.
 */
export class PinnedCopy implements StateView {
  readonly generation: number;
  readonly recordHead: Uint8Array;
  /** The log time by which records have expired. */
  readonly time: number;
  readonly #store: StateView;
  readonly #scope: PinScope;
  readonly #images = new Map<string, Uint8Array>();
  /** The keys of the images. A scan sorts them and removes those of dropped images, so that a write does not pay for it. */
  #names: string[] = [];
  #isSorted = true;

  constructor(store: StateView, { generation, recordHead }: ShardCopy, time: number, scope: PinScope) {
    this.generation = generation;
    this.recordHead = recordHead;
    this.time = time;
    this.#store = store;
    this.#scope = scope;
  }

  /** Must be called before a record changes. The copies share one image, so that an entry allocates no more than it replaces. */
  static saveImages(
    copies: readonly PinnedCopy[],
    store: StateView,
    item: ItemHandle,
    isDeletion: boolean,
  ): void {
    const name = binaryText(item.name);
    const wanting = copies.filter((copy) => copy.#scope.covers(name) && !copy.#images.has(name));
    const stored = wanting.length > 0 && item.exists ? store.get(item.key) : undefined;
    const record = stored && new Uint8Array(stored);
    for (const copy of wanting) copy.setImage(name, record);
    if (isDeletion) for (const copy of copies) copy.#dropIfAbsent(name);
  }

  /** Retains the record. */
  setImage(name: string, record: Uint8Array | undefined): void {
    const isAbsent = record === undefined || isExpired(recordExpiresAt(record), this.time);
    if (!this.#images.has(name)) {
      this.#names.push(name);
      this.#isSorted = false;
    }
    this.#images.set(name, isAbsent ? EXPIRED_RECORD : record);
    this.#scope.addBytes(IMAGE_OVERHEAD_BYTES + name.length + (isAbsent ? 0 : record.length));
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#images.get(this.#nameOf(key)) ?? this.#store.get(key);
  }

  scan(from: Uint8Array, to: Uint8Array | undefined, visit: Visitor, options?: ScanOptions): void {
    if (!this.#isSorted) this.#sortNames();
    const first = this.#indexOf(from);
    const end = to === undefined ? this.#names.length : this.#indexOf(to);
    const step = options?.reverse === true ? -1 : 1;
    let at = step > 0 ? first : end - 1;
    const keyAt = (): Uint8Array | undefined => (at >= first && at < end ? this.#keyOf(at) : undefined);
    let imageKey = keyAt();
    let goesOn = true;
    const visitImage = (key: Uint8Array): void => {
      goesOn = visit(key, this.#images.get(this.#names[at] as string) as Uint8Array);
      at += step;
      imageKey = keyAt();
    };
    const merge: Visitor = (key, record, readWhole) => {
      while (imageKey !== undefined) {
        const order = step * compareBytes(imageKey, key);
        if (order > 0) break;
        visitImage(imageKey);
        if (order === 0 || !goesOn) return goesOn;
      }
      goesOn = visit(key, record, readWhole);
      return goesOn;
    };
    this.#store.scan(from, to, merge, options);
    while (goesOn && imageKey !== undefined) visitImage(imageKey);
  }

  #dropIfAbsent(name: string): void {
    if (this.#images.get(name) !== EXPIRED_RECORD) return;
    this.#images.delete(name);
    this.#scope.addBytes(-(IMAGE_OVERHEAD_BYTES + name.length));
    this.#isSorted = false;
    if (this.#names.length > 2 * this.#images.size) this.#names = [...this.#images.keys()];
  }

  /** A key occurs twice if it has returned after its image was dropped. */
  #sortNames(): void {
    this.#names.sort();
    if (this.#names.length > this.#images.size)
      this.#names = this.#names.filter((name, at, all) => name !== all[at - 1] && this.#images.has(name));
    this.#isSorted = true;
  }

  /** The number of images before a stored key, which may also be the end of all records. */
  #indexOf(key: Uint8Array): number {
    const { recordHead } = this;
    if (compareBytes(key.subarray(0, recordHead.length), recordHead) > 0) return this.#names.length;
    const name = this.#nameOf(key);
    let low = 0;
    for (let high = this.#names.length; low < high;) {
      const middle = (low + high) >> 1;
      if ((this.#names[middle] as string) < name) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #nameOf(key: Uint8Array): string {
    return binaryText(key.subarray(this.recordHead.length));
  }

  #keyOf(index: number): Uint8Array {
    const name = this.#names[index] as string;
    const key = keyUnder(this.recordHead, new Uint8Array(name.length));
    for (let at = 0; at < name.length; at++) key[this.recordHead.length + at] = name.charCodeAt(at);
    return key;
  }
}
