import { GCProfiler, getHeapStatistics } from 'node:v8';
import { afterEach, expect, test, vi } from 'vitest';
import { BurstDetector, collectAfterBursts } from './idle-collection.ts';

const MIB = 1024 * 1024;

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

test.each([
  [
    'a burst, then rest',
    [
      [500, 0.9],
      [500, 0.01],
    ],
    [false, true],
  ],
  [
    'the smallest gain',
    [
      [228, 0.9],
      [228, 0.1],
    ],
    [false, true],
  ],
  [
    'too little to gain',
    [
      [227, 0.9],
      [227, 0],
    ],
    [false, false],
  ],
  [
    'a busy store with steady memory',
    [
      [500, 0.9],
      [500, 0.11],
    ],
    [false, false],
  ],
  [
    'a light load that keeps allocating',
    [
      [500, 0.05],
      [503, 0.05],
      [505, 0.05],
    ],
    [false, false, true],
  ],
  [
    'memory that V8 has freed by itself',
    [
      [500, 0.9],
      [120, 0],
    ],
    [false, false],
  ],
  [
    'growth from a lower level',
    [
      [20, 0],
      [150, 0],
      [150, 0],
    ],
    [false, false, true],
  ],
])('%s', (_, samples, expected) => {
  const detector = new BurstDetector(100 * MIB);
  expect(samples.map(([mib = 0, busy = 0]) => detector.hasEnded(mib * MIB, busy))).toEqual(expected);
});

test('an idle process frees the buffers of a burst, and collects only once', () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  vi.spyOn(performance, 'eventLoopUtilization').mockReturnValue({ idle: 1, active: 0, utilization: 0 });
  vi.spyOn(process.memoryUsage, 'rss').mockImplementation(() => getHeapStatistics().external_memory);
  const log = vi.fn();
  collectAfterBursts({ log });
  // Untouched buffers take no resident memory. Their size exceeds any garbage of earlier tests.
  const buffers = [new ArrayBuffer(2_000 * MIB)];
  vi.advanceTimersByTime(3_000);
  expect(log).not.toHaveBeenCalled();

  // Nothing allocates before the next sample, so V8 does not free the buffer by itself.
  buffers.pop();
  vi.advanceTimersByTime(60_000);
  expect(log.mock.calls).toEqual([['info', 'garbage-collected', expect.anything()]]);
  const { bytesBefore, bytesAfter } = log.mock.lastCall?.[2] ?? {};
  expect(bytesBefore - bytesAfter).toBeGreaterThan(1_900 * MIB);
});

test('a collection makes only one pass over the heap, so that a leader pauses briefly', () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  vi.spyOn(performance, 'eventLoopUtilization').mockReturnValue({ idle: 1, active: 0, utilization: 0 });
  const rss = vi.spyOn(process.memoryUsage, 'rss').mockReturnValue(0);
  collectAfterBursts({ log: vi.fn() });
  // The first collection also ends any that V8 has begun by itself.
  rss.mockReturnValue(200 * MIB);
  vi.advanceTimersByTime(9_000);

  const profiler = new GCProfiler();
  profiler.start();
  rss.mockReturnValue(400 * MIB);
  vi.advanceTimersByTime(9_000);
  expect(profiler.stop().statistics.filter(({ gcType }) => gcType === 'MarkSweepCompact')).toHaveLength(1);
});

test('samples that fail at the descriptor limit end neither the process nor the collections', () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  vi.spyOn(performance, 'eventLoopUtilization').mockReturnValue({ idle: 1, active: 0, utilization: 0 });
  const rss = vi.spyOn(process.memoryUsage, 'rss').mockReturnValue(100 * MIB);
  const log = vi.fn();
  collectAfterBursts({ log });
  rss.mockImplementation(() => {
    throw new Error('EMFILE: too many open files, uv_resident_set_memory');
  });
  vi.advanceTimersByTime(12_000);
  expect(log).not.toHaveBeenCalled();

  rss.mockReturnValue(300 * MIB);
  vi.advanceTimersByTime(12_000);
  expect(log.mock.calls).toEqual([['info', 'garbage-collected', expect.anything()]]);
});
