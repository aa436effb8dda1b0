import { compareBytes, must } from '@flotilla/base';
import type { PageRecord } from '@flotilla/wire';

/** Sorted records, of which those from `at` on have not been taken. */
interface Run {
  readonly records: readonly PageRecord[];
  readonly at: number;
}

/** A binary heap of non-empty runs, ordered by their next key. */
export class MergeHeap<T extends Run> {
  readonly #heap: T[] = [];
  readonly #reverse: boolean;

  constructor(reverse: boolean) {
    this.#reverse = reverse;
  }

  get top(): T | undefined {
    return this.#heap[0];
  }

  #isBefore(left: T, right: T): boolean {
    const order = compareBytes(headKey(left), headKey(right));
    return this.#reverse ? order > 0 : order < 0;
  }

  add(run: T): void {
    const heap = this.#heap;
    let at = heap.length;
    heap.push(run);
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (!this.#isBefore(run, heap[parent] as T)) break;
      heap[at] = heap[parent] as T;
      at = parent;
    }
    heap[at] = run;
  }

  removeTop(): void {
    const last = must(this.#heap.pop(), 'a non-empty heap');
    if (this.#heap.length === 0) return;
    this.#heap[0] = last;
    this.sinkTop();
  }

  /** Restores the order after a record of the top run was taken. */
  sinkTop(): void {
    const heap = this.#heap;
    const moving = heap[0] as T;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && this.#isBefore(heap[child + 1] as T, heap[child] as T)) child++;
      if (!this.#isBefore(heap[child] as T, moving)) break;
      heap[at] = heap[child] as T;
      at = child;
    }
    heap[at] = moving;
  }
}

function headKey(run: Run): Uint8Array {
  return (run.records[run.at] as PageRecord).key;
}
