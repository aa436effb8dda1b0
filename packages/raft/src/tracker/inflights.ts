import { assert } from '@flotilla/base';

/**
 * The window of unacknowledged appends to one follower, limited by count and bytes. It is a ring buffer of
 * (last index, payload bytes) that starts small and doubles on demand, because a store hosts thousands of
 * groups and most windows stay nearly empty.
 */

const INITIAL_CAPACITY = 8;

export class Inflights {
  #countMax: number;
  #bytesMax: number;
  #first = 0;
  #count = 0;
  #bytes = 0;
  #indexes: number[] = [];
  #sizes: number[] = [];

  constructor(countMax: number, bytesMax: number) {
    this.#countMax = countMax;
    this.#bytesMax = bytesMax;
  }

  get count(): number {
    return this.#count;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** True if sending must wait for an acknowledgement. The last message may exceed the byte limit. */
  get full(): boolean {
    return this.#count >= this.#countMax || this.#bytes >= this.#bytesMax;
  }

  /** Records a message whose last entry is `index`. Indexes must increase. */
  add(index: number, bytes: number): void {
    assert(!this.full, 'a message was sent into a full window');
    if (this.#count === this.#indexes.length) this.#grow();
    const capacity = this.#indexes.length;
    const last = (this.#first + this.#count - 1 + capacity) % capacity;
    assert(
      this.#count === 0 || (this.#indexes[last] as number) < index,
      () => `in-flight index ${index} does not follow ${this.#indexes[last]}`,
    );
    const at = (this.#first + this.#count) % capacity;
    this.#indexes[at] = index;
    this.#sizes[at] = bytes;
    this.#count++;
    this.#bytes += bytes;
  }

  /**
   * Frees every message up to `index`. Acknowledgements are cumulative, so a lost or reordered one does not
   * leak a slot.
   */
  freeUpTo(index: number): void {
    const capacity = this.#indexes.length;
    while (this.#count > 0 && (this.#indexes[this.#first] as number) <= index) {
      this.#bytes -= this.#sizes[this.#first] as number;
      this.#first = (this.#first + 1) % capacity;
      this.#count--;
    }
    if (this.#count === 0) this.#first = 0;
  }

  /** Messages in flight stay tracked, even beyond the new limits. */
  resize(countMax: number, bytesMax: number): void {
    this.#countMax = countMax;
    this.#bytesMax = bytesMax;
  }

  reset(): void {
    this.#first = 0;
    this.#count = 0;
    this.#bytes = 0;
  }

  #grow(): void {
    const capacity = Math.min(this.#countMax, Math.max(INITIAL_CAPACITY, this.#indexes.length * 2));
    const indexes: number[] = [];
    const sizes: number[] = [];
    for (let at = 0; at < this.#count; at++) {
      const from = (this.#first + at) % this.#indexes.length;
      indexes.push(this.#indexes[from] as number);
      sizes.push(this.#sizes[from] as number);
    }
    while (indexes.length < capacity) {
      indexes.push(0);
      sizes.push(0);
    }
    this.#indexes = indexes;
    this.#sizes = sizes;
    this.#first = 0;
  }
}
