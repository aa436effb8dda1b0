import { assert } from './assert.ts';
import { BusyMap } from './busy-collections.ts';

/**
 * A manually advanced clock with timers. Callbacks run in order of due time, then of scheduling, so the same
 * calls always produce the same sequence. Structurally implements the `Clock` and `Timers` ports, which this
 * package cannot import.
 */

interface ScheduledCallback {
  readonly id: number;
  readonly due: number;
  readonly sequence: number;
  /** Undefined once cleared; the entry is removed lazily. */
  callback: (() => void) | undefined;
}

export class VirtualTime {
  #nowMs = 0;
  #wallOffsetMs: number;
  #sequence = 0;
  readonly #heap: ScheduledCallback[] = [];
  readonly #byId = new BusyMap<number, ScheduledCallback>();
  /** `soon` callbacks, oldest first. They are already due, so they bypass the heap. */
  #soon: ScheduledCallback[] = [];
  #soonHead = 0;

  constructor(wallMs = 1_700_000_000_000) {
    this.#wallOffsetMs = wallMs;
  }

  monoMs(): number {
    return this.#nowMs;
  }

  wallMs(): number {
    return this.#nowMs + this.#wallOffsetMs;
  }

  /** Steps the wall clock without affecting timers or the monotonic clock. */
  jumpWall(byMs: number): void {
    this.#wallOffsetMs += byMs;
  }

  /** Advances both clocks without running a callback. Those that become due run late, in their order. */
  skip(ms: number): void {
    assert(ms >= 0, 'virtual time never goes back');
    this.#nowMs += ms;
  }

  set(delayMs: number, callback: () => void): number {
    assert(!Number.isNaN(delayMs), 'a timer needs a delay that is a number');
    const waiting = this.#createEntry(this.#nowMs + Math.max(0, delayMs), callback);
    this.#byId.set(waiting.id, waiting);
    if (waiting.due !== Number.POSITIVE_INFINITY) this.#push(waiting);
    return waiting.id;
  }

  clear(id: number): void {
    const waiting = this.#byId.get(id);
    if (waiting === undefined) return;
    this.#byId.delete(id);
    waiting.callback = undefined;
    // Keep cleared timers from accumulating in the heap.
    if (this.#heap.length > 64 && this.#heap.length > 2 * this.#byId.size) this.#sweep();
  }

  /** Runs after everything that is already due at this moment. */
  soon(callback: () => void): void {
    this.#soon.push(this.#createEntry(this.#nowMs, callback));
  }

  /** The number of pending callbacks. */
  get waiting(): number {
    return this.#byId.size + this.#soon.length - this.#soonHead;
  }

  /** When the next callback is due; undefined if there is none. */
  nextDueMs(): number | undefined {
    return this.#peek()?.due;
  }

  /** Advances to the next callback and runs it. Returns false if there is none. */
  runNext(): boolean {
    const next = this.#peek();
    if (next === undefined) return false;
    if (next === this.#soon[this.#soonHead]) {
      this.#soonHead++;
      if (this.#soonHead === this.#soon.length) {
        this.#soon = [];
        this.#soonHead = 0;
      }
    } else {
      this.#pop();
      this.#byId.delete(next.id);
    }
    this.#nowMs = Math.max(this.#nowMs, next.due);
    const callback = next.callback;
    next.callback = undefined;
    callback?.();
    return true;
  }

  /** Advances by `ms`, running every callback that becomes due, including newly scheduled ones. */
  advance(ms: number): void {
    const until = this.#nowMs + ms;
    for (let next = this.#peek(); next !== undefined && next.due <= until; next = this.#peek())
      this.runNext();
    this.#nowMs = until;
  }

  #createEntry(due: number, callback: () => void): ScheduledCallback {
    const sequence = ++this.#sequence;
    return { id: sequence, due, sequence, callback };
  }

  #peek(): ScheduledCallback | undefined {
    while (this.#heap[0] !== undefined && this.#heap[0].callback === undefined) this.#pop();
    const timer = this.#heap[0];
    const soon = this.#soon[this.#soonHead];
    if (timer === undefined || soon === undefined) return timer ?? soon;
    return before(timer, soon) ? timer : soon;
  }

  #push(waiting: ScheduledCallback): void {
    const heap = this.#heap;
    let at = heap.length;
    heap.push(waiting);
    while (at > 0) {
      const parentAt = (at - 1) >> 1;
      const parent = heap[parentAt] as ScheduledCallback;
      if (before(parent, waiting)) break;
      heap[at] = parent;
      at = parentAt;
    }
    heap[at] = waiting;
  }

  #pop(): void {
    const heap = this.#heap;
    const last = heap.pop() as ScheduledCallback;
    const length = heap.length;
    if (length === 0) return;
    let at = 0;
    for (;;) {
      let childAt = at * 2 + 1;
      if (childAt >= length) break;
      if (
        childAt + 1 < length &&
        before(heap[childAt + 1] as ScheduledCallback, heap[childAt] as ScheduledCallback)
      )
        childAt++;
      const child = heap[childAt] as ScheduledCallback;
      if (before(last, child)) break;
      heap[at] = child;
      at = childAt;
    }
    heap[at] = last;
  }

  #sweep(): void {
    const alive = this.#heap.filter((waiting) => waiting.callback !== undefined);
    this.#heap.length = 0;
    for (const waiting of alive) this.#push(waiting);
  }
}

function before(left: ScheduledCallback, right: ScheduledCallback): boolean {
  return left.due !== right.due ? left.due < right.due : left.sequence < right.sequence;
}
