import { VirtualTime } from '@flotilla/base';
import { beforeEach, expect, test } from 'vitest';
import { BackgroundScheduler } from './background-scheduler.ts';
import { type WorkClass, workClasses } from './work-classes.ts';

const STEP_MS = 2;

let time: VirtualTime;
/** The time that steps have taken, which virtual time does not include. */
let workedMs: number;
let scheduler: BackgroundScheduler;
let steps: Map<WorkClass, number>;
const now = (): number => time.monoMs() + workedMs;

beforeEach(() => {
  time = new VirtualTime();
  workedMs = 0;
  scheduler = new BackgroundScheduler(time, now);
  steps = new Map();
  const tick = (): void => void time.set(1, tick);
  tick();
});

function endless(kind: WorkClass, bytes = 0): void {
  const step = (): number => {
    workedMs += STEP_MS;
    steps.set(kind, (steps.get(kind) ?? 0) + 1);
    scheduler.schedule(kind, step);
    return bytes;
  };
  scheduler.schedule(kind, step);
}

/** Runs the scheduler while client requests wait for the given fraction of every 20 ms. */
function run(ms: number, waiting: number): void {
  steps.clear();
  let requestAtMs = now();
  for (const endMs = now() + ms; now() < endMs;) {
    for (; waiting > 0 && requestAtMs + 20 <= now(); requestAtMs += 20)
      scheduler.recordRequest(now() - 20 * waiting + 2);
    time.runNext();
  }
}

/** The fraction of ten seconds that each class gets, once the pressure has settled. */
function shares(waiting: number): (kind: WorkClass) => number {
  run(3_000, waiting);
  run(10_000, waiting);
  return (kind) => ((steps.get(kind) ?? 0) * STEP_MS) / 10_000;
}

test('gives all the time of an idle store to any class', () => {
  endless('scrub');
  expect(shares(0)('scrub')).toBeCloseTo(1, 1);
  expect(scheduler.isContended).toBe(false);
});

test('yields the time during which client requests wait, and takes it back', () => {
  endless('move');
  expect(shares(0.3)('move')).toBeCloseTo(0.7, 1);
  expect(scheduler.stepBytes('move')).toBe(65_536);
  expect(shares(1)('move')).toBeCloseTo(workClasses.move.shareMin, 1);
  expect(shares(0)('move')).toBeCloseTo(1, 1);
  expect(scheduler.stepBytes('move')).toBe(262_144);
});

test.each([0, 1])(
  'puts repair first and starves no class, with clients waiting %d of the time',
  (waiting) => {
    const kinds = ['snapshot', 'move', 'backup', 'merge', 'scrub'] as const;
    for (const kind of kinds) endless(kind);
    const shareOf = shares(waiting);
    const total = kinds.reduce((sum, kind) => sum + shareOf(kind), 0);
    expect(total).toBeCloseTo(waiting === 0 ? 1 : 0.4, 1);
    expect(shareOf('snapshot')).toBeGreaterThan(0.65 * total);
    for (const kind of kinds) expect(shareOf(kind)).toBeGreaterThan(0.015 * total);
  },
);

test('gives a class no credit for the time in which it had no work', () => {
  endless('snapshot');
  run(10_000, 0);
  endless('scrub');
  run(200, 0);
  expect(steps.get('scrub')).toBeLessThan(6);
});

test('keeps a class below its rate without delaying the others', () => {
  scheduler.setRate('move', 1_000_000);
  endless('move', 100_000);
  endless('scrub');
  const shareOf = shares(0);
  expect(steps.get('move')).toBeGreaterThan(95);
  expect(steps.get('move')).toBeLessThanOrEqual(101);
  expect(shareOf('scrub')).toBeGreaterThan(0.95);
});

test('continues at once when a rate limit is lifted', () => {
  scheduler.setRate('move', 1);
  endless('move', 100_000);
  run(5_000, 0);
  expect([steps.get('move'), scheduler.waitOf('move')]).toEqual([1, 'rate']);
  scheduler.setRate('move', 0);
  run(10, 0);
  expect(steps.get('move')).toBeGreaterThan(3);
});

test('does not pause an idle store for work that ran on another thread', () => {
  endless('move');
  for (let merges = 0; merges < 5; merges++) {
    run(100, 0);
    scheduler.charge('merge', 0, 100);
    expect(scheduler.waitOf('move')).toBeUndefined();
  }
  run(3_000, 1);
  scheduler.charge('merge', 0, 100);
  run(15, 1);
  expect(steps.get('move')).toBeUndefined();
});

test('charges a step in advance for applying its entry', () => {
  for (let at = 0; at < 20; at++) scheduler.recordApply('move', 65_536, 3 * STEP_MS);
  endless('move', 65_536);
  expect(shares(1)('move')).toBeLessThan(workClasses.move.shareMin / 2);
});

test('runs a step once, and not after it is cancelled or the scheduler has stopped', () => {
  const ran: string[] = [];
  const [kept, cancelled] = ['kept', 'cancelled'].map((name) => () => ran.push(name)) as [
    () => number,
    () => number,
  ];
  for (const step of [kept, cancelled, kept]) scheduler.schedule('backup', step);
  scheduler.cancel('backup', cancelled);
  time.advance(10);
  scheduler.schedule('backup', kept);
  scheduler.stop();
  time.advance(10);
  expect(ran).toEqual(['kept']);
});
