import { setImmediate } from 'node:timers/promises';
import { failpointDescriptions } from '@flotilla/ports';
import { describe, expect, test } from 'vitest';
import { seededTests, seedsOf } from '../../../test/support/seeds.ts';
import { layoutOfSeed } from './cluster-shape.ts';
import { MOVING, run } from './simulation.fixture.ts';
import type { SimulationResult } from './simulation.ts';
import { faultKinds } from './world/faults.ts';

// Runs whole clusters under load and faults with all checkers.

const seeds = seedsOf('cluster-seeds');
const SECONDS = 30;
/** Fewer seeds cannot reach the means, the rare failpoints, or each kind of fault several times. */
const isComplete = seeds.length >= seededTests['cluster-seeds'].large;
const STRIKES_MIN = isComplete ? 8 : 1;
/** Some failpoints need conditions so specific that a hundred short runs may miss them. */
const FAILPOINTS_MISSING_MAX = 6;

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
  splits: [({ splits }) => splits?.done ?? 0, 2],
  splitsCancelled: [({ splits }) => splits?.cancelled ?? 0, 0.2],
  splitsCancelledLate: [({ splits }) => splits?.cancelledLate ?? 0, 0],
  deepestSplits: [({ splits }) => splits?.deepest ?? 0, 0],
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

function missingKinds(): string[] {
  return faultKinds.filter((kind) => sum(results, ({ faultCounts }) => faultCounts[kind] ?? 0) < STRIKES_MIN);
}

function missingFailpoints(): string[] {
  return Object.keys(failpointDescriptions).filter((point) => !results.some(({ rare }) => point in rare));
}

describe(`${seeds.length} clusters, half of them with shard moves, tolerate faults`, () => {
  test.each(seeds)('seed %i', async (seed) => {
    results.push(
      run({
        seed,
        layout: layoutOfSeed(seed),
        leasesPercent: 20,
        ...(seed % 2 === 0 ? MOVING : { seconds: SECONDS }),
      }),
    );
    // The buffers of the native compressor are freed only between turns of the event loop.
    await setImmediate();
  });

  test('the runs inject every kind of fault', () => {
    expect(missingKinds()).toEqual([]);
  });

  if (!isComplete) return;

  test('the runs exercise enough operations, faults and moves', () => {
    expect(lowMeans()).toEqual([]);
  });

  test('the runs trigger nearly all failpoints', () => {
    const missing = missingFailpoints();
    expect(missing.length, `never taken: ${missing.join(', ')}`).toBeLessThanOrEqual(FAILPOINTS_MISSING_MAX);
  });
});
