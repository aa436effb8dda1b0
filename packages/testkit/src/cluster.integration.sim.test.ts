import { setImmediate } from 'node:timers/promises';
import { failpointDescriptions } from '@flotilla/ports';
import { describe, expect, test } from 'vitest';
import { drawSchedule, type Schedule } from './schedule.ts';
import { FIRST, MOVING, RUNS_ALL_SEEDS, run } from './simulation.fixture.ts';
import type { SimulationResult } from './simulation.ts';
import { faultKinds } from './world/faults.ts';

// Runs whole clusters under load and faults with all checkers. Of a hundred seeds, those whose schedules add the most
// coverage run first, and the test ends once every requirement is met. The long suite runs all of them.

const SEEDS = 100;
const RUNS_MIN = RUNS_ALL_SEEDS ? SEEDS : 10;
const SECONDS = 30;
const STRIKES_MIN = 8;
/** Some failpoints need conditions so specific that a hundred short runs may miss them. */
const FAILPOINTS_MISSING_MAX = 6;
const TIMEOUT_MS = SEEDS * 72_000;

type Count = (result: SimulationResult) => number;

/** The mean per run must be greater than the number. */
const MEANS_MIN: Readonly<Record<string, readonly [Count, number]>> = {
  operations: [({ operations }) => operations, 1_000],
  crashes: [({ crashes }) => crashes, 1],
  powerCuts: [({ powerCuts }) => powerCuts, 1],
  elections: [({ elections }) => elections, 6],
  snapshots: [({ snapshots }) => snapshots, 1],
  faults: [({ faults }) => faults, 20],
  echoes: [({ echoes }) => echoes, 5],
  strikes: [({ strikes }) => strikes, 0.5],
  movesDone: [({ moves }) => moves.done, 10],
  movesCancelled: [({ moves }) => moves.cancelled, 0.5],
  movesRestarted: [({ moves }) => moves.restarted, 0.1],
  movesHit: [({ moves }) => moves.hit, 2],
};

const results: SimulationResult[] = [];

function sum<T>(items: readonly T[], count: (item: T) => number): number {
  return items.reduce((total, item) => total + count(item), 0);
}

function lowMeans(): string[] {
  return Object.entries(MEANS_MIN).flatMap(([name, [count, least]]) =>
    sum(results, count) > least * results.length ? [] : [name],
  );
}

function missingStrikes(kind: string): number {
  return Math.max(0, STRIKES_MIN - sum(results, ({ faultCounts }) => faultCounts[kind] ?? 0));
}

function missingKinds(): string[] {
  return faultKinds.filter((kind) => missingStrikes(kind) > 0);
}

function missingFailpoints(): string[] {
  return Object.keys(failpointDescriptions).filter((point) => !results.some(({ rare }) => point in rare));
}

function hasAllFaults(): boolean {
  return missingKinds().length === 0 && missingFailpoints().length <= FAILPOINTS_MISSING_MAX;
}

/** Estimates how much of the missing coverage a schedule adds. A failpoint counts less after each run that enabled it in vain. */
function gainOf({ faults, rare, shape }: Schedule): number {
  // The last requirement is usually that moves restart, which they do when heavy writes overflow a small change index.
  if (hasAllFaults())
    return 1 / (shape.thinkMs * (shape.moveTuning.indexBytesMax ?? Number.POSITIVE_INFINITY));
  const strikes = [...new Set(faults.map(({ strike }) => strike))];
  const planned = (kind: string): number => strikes.filter((name) => name?.startsWith(`${kind} `)).length;
  const attempts = (point: string): number => results.filter(({ schedule }) => point in schedule.rare).length;
  return (
    sum(missingKinds(), (kind) => Math.min(planned(kind), missingStrikes(kind)) / 2) +
    sum(missingFailpoints(), (point) => (point in rare ? 1 / (1 + attempts(point)) : 0))
  );
}

describe('clusters, half of them with shard moves, tolerate faults', () => {
  test(`among seeds ${FIRST} to ${FIRST + SEEDS - 1}`, { timeout: TIMEOUT_MS }, async () => {
    const left = new Set(
      Array.from({ length: SEEDS }, (_, at) => FIRST + at)
        .map((seed) => ({ seed, ...(seed % 2 === 0 ? MOVING : { seconds: SECONDS }) }))
        .map((options) => ({ options, schedule: drawSchedule(options) })),
    );
    while (left.size > 0 && (results.length < RUNS_MIN || !hasAllFaults() || lowMeans().length > 0)) {
      const next = [...left]
        .filter(({ options }) => options.seed % 2 === results.length % 2)
        .reduce((best, each) => (gainOf(each.schedule) > gainOf(best.schedule) ? each : best));
      left.delete(next);
      results.push(run(next.options));
      // The buffers of the native compressor are freed only between turns of the event loop.
      await setImmediate();
    }
  });

  test('the runs exercise enough operations, faults and moves', () => {
    expect(lowMeans()).toEqual([]);
  });

  test('the runs inject every kind of fault', () => {
    expect(missingKinds()).toEqual([]);
  });

  test('the runs trigger nearly all failpoints', () => {
    const missing = missingFailpoints();
    expect(missing.length, `never taken: ${missing.join(', ')}`).toBeLessThanOrEqual(FAILPOINTS_MISSING_MAX);
  });
});
