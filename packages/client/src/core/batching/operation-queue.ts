import { assert } from '@flotilla/base';
import type { Operation } from '../operations/operation.ts';

/**
 * An intrusive doubly linked FIFO queue. Removal from any position takes constant time, because thousands of
 * operations may time out behind one with a later deadline.
 */
export class OperationQueue {
  #first: Operation | undefined;
  #last: Operation | undefined;
  #length = 0;
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  get last(): Operation | undefined {
    return this.#last;
  }

  get length(): number {
    return this.#length;
  }

  push(operation: Operation): void {
    assert(operation.queue === undefined, 'an operation can be in only one queue');
    operation.queue = this;
    operation.ahead = this.#last;
    if (this.#last === undefined) this.#first = operation;
    else this.#last.behind = operation;
    this.#last = operation;
    this.#length++;
    this.#bytes += operation.bytes;
  }

  peek(): Operation | undefined {
    return this.#first;
  }

  shift(): Operation | undefined {
    const first = this.#first;
    if (first !== undefined) this.remove(first);
    return first;
  }

  remove(operation: Operation): void {
    assert(operation.queue === this, 'the operation must be in this queue');
    const { ahead, behind } = operation;
    if (ahead === undefined) this.#first = behind;
    else ahead.behind = behind;
    if (behind === undefined) this.#last = ahead;
    else behind.ahead = ahead;
    // A retained operation must not keep its neighbours alive.
    operation.queue = undefined;
    operation.ahead = undefined;
    operation.behind = undefined;
    this.#length--;
    this.#bytes -= operation.bytes;
  }

  /** Removes and returns all operations, in order. */
  takeAll(): Operation[] {
    const taken: Operation[] = [];
    for (let next = this.shift(); next !== undefined; next = this.shift()) taken.push(next);
    return taken;
  }

  /** Visits the operations in order. `visit` must not modify the queue. */
  each(visit: (operation: Operation) => void): void {
    for (let next = this.#first; next !== undefined; next = next.behind) visit(next);
  }
}
