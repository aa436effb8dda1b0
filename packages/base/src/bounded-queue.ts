import { assert } from './assert.ts';
import { Fifo } from './fifo.ts';

/** A FIFO queue limited in items and bytes. When full, it rejects new items rather than dropping old ones. */
export class BoundedQueue<T> {
  readonly #itemsMax: number;
  readonly #bytesMax: number;
  readonly #items: Fifo<T> = new Fifo();
  readonly #sizes: Fifo<number> = new Fifo();
  #bytes = 0;

  constructor(limits: { readonly itemsMax: number; readonly bytesMax: number }) {
    assert(limits.itemsMax > 0 && limits.bytesMax > 0, 'a queue needs positive limits');
    this.#itemsMax = limits.itemsMax;
    this.#bytesMax = limits.bytesMax;
  }

  get length(): number {
    return this.#items.length;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Returns false if the item does not fit. An empty queue accepts one item of any size. */
  push(item: T, bytes: number): boolean {
    const length = this.length;
    if (length > 0 && (length >= this.#itemsMax || this.#bytes + bytes > this.#bytesMax)) return false;
    this.#items.push(item);
    this.#sizes.push(bytes);
    this.#bytes += bytes;
    return true;
  }

  shift(): T | undefined {
    this.#bytes -= this.#sizes.shift() ?? 0;
    return this.#items.shift();
  }

  clear(): void {
    this.#items.takeAll();
    this.#sizes.takeAll();
    this.#bytes = 0;
  }
}
