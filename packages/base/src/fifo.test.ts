import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { BoundedQueue } from './bounded-queue.ts';
import { Fifo } from './fifo.ts';

test('items leave in insertion order as the queue grows', () => {
  const queue = new Fifo<number>();
  let [pushed, taken] = [0, 0];
  for (let round = 0; round < 50; round++) {
    for (let count = 0; count < 100; count++) queue.push(pushed++);
    for (let count = 0; count < 60; count++) expect(queue.shift()).toBe(taken++);
  }
  expect([queue.length, queue.peek()]).toEqual([2_000, taken]);
  expect(queue.takeAll()).toEqual(Array.from({ length: 2_000 }, (_, at) => taken + at));
  expect([queue.length, queue.peek(), queue.shift()]).toEqual([0, undefined, undefined]);
});

test('a non-empty queue does not retain removed items', async () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  const plain = new Fifo<object>();
  const bounded = new BoundedQueue<object>({ itemsMax: 10, bytesMax: 10 });
  const takenFrom = (push: (item: object) => void, shift: () => unknown): WeakRef<object> => {
    const item = {};
    push(item);
    push({});
    shift();
    return new WeakRef(item);
  };
  const taken = [
    takenFrom(
      (item) => plain.push(item),
      () => plain.shift(),
    ),
    takenFrom(
      (item) => bounded.push(item, 1),
      () => bounded.shift(),
    ),
  ];
  // A WeakRef keeps its target alive until the current turn ends.
  await nextTurn();
  collect();
  expect(taken.map((each) => each.deref())).toEqual([undefined, undefined]);
  expect([plain.length, bounded.length]).toEqual([1, 1]);
});
