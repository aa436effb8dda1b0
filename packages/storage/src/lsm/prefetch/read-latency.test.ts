import { expect, test } from 'vitest';
import { ReadLatency } from './read-latency.ts';

function onDevice(now = (): number => 0): ReadLatency {
  let blocks = 0;
  return new ReadLatency(now, () => blocks++);
}

function withoutInput(): ReadLatency {
  return new ReadLatency(
    () => 0,
    () => 800,
  );
}

/** One read in `period` takes 3 ms. */
function afterMixed(period: number, latency: ReadLatency): ReadLatency {
  for (let read = 0; read < 2_000; read++) latency.record(read % period === 0 ? 3 : 0.003, 4_096);
  return latency;
}

function after(count: number, ms: number, bytes = 4_096, latency = onDevice()): ReadLatency {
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
  const latency = after(
    1_000,
    1,
    4_096,
    onDevice(() => now),
  );
  now = 3_600_000;
  const answers = Array.from({ length: 2_000 }, () => latency.isUncached());
  expect([answers[0], answers.at(-1)]).toEqual([true, false]);
});

test('occasional slow reads start it only with block input', () => {
  expect(afterMixed(10, onDevice()).isUncached()).toBe(true);
  expect(afterMixed(10, withoutInput()).isUncached()).toBe(false);
});

test('frequent slow reads start it on a file system that reports no block input', () => {
  expect(after(16, 1, 4_096, withoutInput()).isUncached()).toBe(true);
  expect(afterMixed(3, withoutInput()).isUncached()).toBe(true);
});

test('one rise of the block input confirms a batch of reads, and preemption does not prolong prefetching', () => {
  let [now, blocks] = [0, 0];
  const latency = new ReadLatency(
    () => now,
    () => blocks,
  );
  blocks = 32;
  expect(after(4, 1, 4_096, latency).isUncached()).toBe(true);
  now = 1_000;
  expect(afterMixed(10, latency).isUncached()).toBe(false);
});
