import { encodeBands } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { TrafficRecorder, trafficHistory } from './traffic-recorder.ts';

test('keeps one hour of samples, with the highest latency and the mean load of each', () => {
  let nowMs = 0;
  const zero = { writes: 0, notLeader: 0, overloaded: 0, expired: 0, cpuMs: 0, memoryBytes: 0 };
  const recorder = new TrafficRecorder({
    now: () => nowMs,
    counters: () => ({ ...zero, atMs: nowMs, reads: nowMs }),
    measure: () =>
      nowMs % 10_000 === 0
        ? { readMs: 1, writeMs: 0, operations: [0, 10, 0] }
        : { readMs: 50, writeMs: 0, operations: [0, 30, 0] },
  });
  for (; nowMs <= 7_200_000; nowMs += 1_000) recorder.tick();
  const history = trafficHistory.decode(trafficHistory.encode(recorder.history()));
  expect([history.nowMs, history.samples.length]).toEqual([nowMs, 361]);
  expect(history.samples[0]).toEqual({
    counters: { ...zero, atMs: 3_600_000, reads: 3_600_000 },
    readMs: 50,
    writeMs: 0,
    bandCount: 3,
    loads: encodeBands([0, 20, 0]),
  });
});
