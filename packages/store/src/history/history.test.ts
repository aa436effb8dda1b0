import { HOUR_MS } from '@flotilla/base';
import { decodeLoadHistory, encodeLoadHistory, LOAD_HISTORY_HOURS, type LoadSample } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { LoadRecorder } from './load-recorder.ts';
import { SpikeDetector } from './spikes.ts';

const START_HOUR = 500_000;
const lastDay = { reads: 0, writes: 0, commits: 0, multiShardCommits: 0, crossGroupCommits: 0 };

class Machine {
  monoMs = 0;
  offsetHours = START_HOUR;
  stored: readonly LoadSample[] = [];
  recorder = this.start();

  start(): LoadRecorder {
    return new LoadRecorder({
      clock: { monoMs: () => this.monoMs, wallMs: () => this.monoMs + this.offsetHours * HOUR_MS },
      disk: { freeBytes: () => 700, totalBytes: () => 1_000 },
      diskFullBytes: 100,
      storage: this,
      stateCompactor: { usage: () => ({ fileBytes: 80, freeBytes: 30, roomBytes: 0 }) },
      work: () => (this.monoMs % HOUR_MS === 0 ? 30 : 10),
      busyMs: () => this.monoMs / 4,
    });
  }

  save(samples: readonly LoadSample[]): void {
    this.stored = samples;
  }

  run(hours: number): void {
    for (let step = 0; step < 2 * hours; step++) {
      this.monoMs += HOUR_MS / 2;
      this.recorder.tick();
    }
  }

  hours(): number[] {
    return decodeLoadHistory(encodeLoadHistory({ ...this.recorder.history(), lastDay })).samples.map(
      ({ hour }) => hour - START_HOUR,
    );
  }
}

test('samples hold hourly means, and continue after a restart', () => {
  const machine = new Machine();
  machine.run(3);
  expect(machine.stored[0]).toEqual({
    hour: START_HOUR,
    diskBytes: 300,
    stateBytes: 80,
    work: 20,
    utilization: 0.25,
  });
  machine.offsetHours += 2;
  machine.recorder = machine.start();
  expect(machine.recorder.expectedWork).toBe(20);
  machine.run(1);
  expect(machine.hours()).toEqual([0, 1, 2, 5]);
});

test('the oldest sample is dropped at the limit', () => {
  const machine = new Machine();
  const { current } = machine.recorder.history();
  machine.stored = Array.from({ length: LOAD_HISTORY_HOURS }, (_, at) => ({
    ...current,
    hour: START_HOUR + at,
  }));
  machine.offsetHours += LOAD_HISTORY_HOURS;
  machine.recorder = machine.start();
  machine.run(1);
  expect([machine.stored.length, machine.hours()[0]]).toEqual([LOAD_HISTORY_HOURS, 1]);
});

test.each([100_000, -100_000, -2])(
  'a clock that is wrong by %i hours for a time loses no history',
  (step) => {
    const machine = new Machine();
    machine.run(3);
    machine.offsetHours += step;
    machine.run(1);
    machine.offsetHours -= step;
    machine.run(1);
    expect(machine.hours()).toEqual([0, 1, 2, 3, 4]);
  },
);

test.each([0, LOAD_HISTORY_HOURS + 1])('a reply with a sample that is %i hours old is rejected', (age) => {
  const history = new Machine().recorder.history();
  const bytes = encodeLoadHistory({
    ...history,
    lastDay,
    samples: [{ ...history.current, hour: START_HOUR - age }],
  });
  expect(() => decodeLoadHistory(bytes)).toThrow('too old or out of order');
});

test('load above the forecast is a spike for 15 minutes, and until two minutes after it ends', () => {
  let state: [minute: number, work: number, expected?: number];
  const detector = new SpikeDetector({
    now: () => state[0] * 60_000,
    work: () => state[1],
    expectedWork: () => state[2],
  });
  const hasSpike = (...next: typeof state): boolean => {
    state = next;
    detector.tick();
    return detector.hasSpike;
  };
  expect([hasSpike(0, 900), hasSpike(0, 126, 100)]).toEqual([false, false]);
  expect([hasSpike(1, 127, 100), hasSpike(15, 900, 100), hasSpike(16, 900, 100)]).toEqual([
    true,
    true,
    false,
  ]);
  // A short pause does not turn lasting load into a new spike.
  expect([hasSpike(17, 100, 100), hasSpike(18, 900, 100)]).toEqual([false, false]);
  expect([hasSpike(20, 100, 100), hasSpike(21, 900, 100)]).toEqual([false, true]);
  expect([hasSpike(22, 100, 100), hasSpike(23, 100, 100)]).toEqual([true, false]);
});
