import { expect, test } from 'vitest';
import { ReadLatency } from './read-latency.ts';

function after(count: number, ms: number, bytes = 4_096, latency = new ReadLatency(() => 0)): ReadLatency {
  for (let read = 0; read < count; read++) latency.record(ms, bytes);
  return latency;
}

test('a few reads from a network volume, or some dozens from a local disk, start prefetching', () => {
  expect([after(4, 1).isUncached(), after(50, 0.1).isUncached()]).toEqual([true, true]);
});

test('neither one preempted read nor the copying of large values starts it', () => {
  expect([after(1, 500).isUncached(), after(1_000, 0.5, 2 ** 20).isUncached()]).toEqual([false, false]);
});

test('it ends after many fast reads, or many batches without a read, but not after a pause', () => {
  expect(after(2_000, 0.003, 4_096, after(1_000, 1)).isUncached()).toBe(false);
  let now = 0;
  const latency = after(1_000, 1, 4_096, new ReadLatency(() => now));
  now = 3_600_000;
  const answers = Array.from({ length: 2_000 }, () => latency.isUncached());
  expect([answers[0], answers.at(-1)]).toEqual([true, false]);
});
