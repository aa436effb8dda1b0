import { expect, test } from 'vitest';
import { TestRead } from '../../testing/harness.ts';
import { OperationQueue } from './operation-queue.ts';

function filled(count: number): { queue: OperationQueue; reads: TestRead[] } {
  const queue = new OperationQueue();
  const reads = Array.from({ length: count }, () => new TestRead());
  for (const read of reads) queue.push(read);
  return { queue, reads };
}

test('removal from any position preserves the order of the rest', () => {
  for (let leaving = 1; leaving < 2 ** 5; leaving++) {
    const { queue, reads } = filled(5);
    const left = reads.filter((_, at) => (leaving & (1 << at)) !== 0);
    const others = reads.filter((_, at) => (leaving & (1 << at)) === 0);
    for (const read of left) queue.remove(read);
    const late = new TestRead();
    queue.push(late);
    expect(queue.length).toBe(others.length + 1);
    expect(queue.takeAll().map((read) => reads.indexOf(read as TestRead))).toEqual(
      [...others, late].map((read) => reads.indexOf(read)),
    );
    expect(queue.length).toBe(0);
  }
});

test('a removed operation keeps no references to the others', () => {
  const { queue, reads } = filled(3);
  const read = reads[1] as TestRead;
  queue.remove(read);
  expect([read.queue, read.ahead, read.behind]).toEqual([undefined, undefined, undefined]);
});

test('an operation can be in only one queue', () => {
  const { reads } = filled(1);
  expect(() => new OperationQueue().push(reads[0] as TestRead)).toThrow(/only one queue/);
});
