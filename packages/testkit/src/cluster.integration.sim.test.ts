import { failpointDescriptions } from '@flotilla/ports';
import { describe, expect, test } from 'vitest';
import { FIRST, MOVING, run } from './simulation.fixture.ts';
import { faultKinds } from './world/faults.ts';

// Runs whole clusters under load and faults with all checkers. This file takes longest in the integration suite, so
// other simulations belong in other files.

const SEEDS = 100;
const PER_TEST = 5;
const SECONDS = 30;
const STRIKES_MIN = 8;
/** Some failpoints need conditions so specific that a hundred short runs may miss them. */
const FAILPOINTS_MISSING_MAX = 6;

describe(`${SEEDS} clusters, half of them with shard moves, tolerate faults`, () => {
  const sum = {
    operations: 0,
    crashes: 0,
    powerCuts: 0,
    elections: 0,
    snapshots: 0,
    faults: 0,
    strikes: 0,
    echoes: 0,
  };
  const moves = { begun: 0, done: 0, cancelled: 0, restarted: 0, hit: 0 };
  const kinds = new Map<string, number>();
  const triggered = new Set<string>();

  for (let first = FIRST; first < FIRST + SEEDS; first += PER_TEST) {
    test(`seeds ${first} to ${first + PER_TEST - 1}`, () => {
      for (let seed = first; seed < first + PER_TEST; seed++) {
        const result = run({ seed, ...(seed % 2 === 0 ? MOVING : { seconds: SECONDS }) });
        for (const key of Object.keys(sum) as (keyof typeof sum)[]) sum[key] += result[key];
        for (const key of Object.keys(moves) as (keyof typeof moves)[]) moves[key] += result.moves[key];
        for (const [kind, count] of Object.entries(result.faultCounts)) {
          kinds.set(kind, (kinds.get(kind) ?? 0) + count);
        }
        for (const point of Object.keys(result.rare)) triggered.add(point);
      }
    });
  }

  test('the runs exercise enough operations, faults and moves', () => {
    expect(sum.operations).toBeGreaterThan(SEEDS * 1_000);
    expect(sum.crashes).toBeGreaterThan(SEEDS);
    expect(sum.powerCuts).toBeGreaterThan(SEEDS);
    expect(sum.elections).toBeGreaterThan(SEEDS * 6);
    expect(sum.snapshots).toBeGreaterThan(SEEDS);
    expect(sum.faults).toBeGreaterThan(SEEDS * 20);
    expect(sum.echoes).toBeGreaterThan(SEEDS * 5);
    expect(sum.strikes).toBeGreaterThan(SEEDS / 2);
    expect(moves.done).toBeGreaterThan(SEEDS * 10);
    expect(moves.cancelled).toBeGreaterThan(SEEDS / 2);
    expect(moves.restarted).toBeGreaterThan(SEEDS / 10);
    expect(moves.hit).toBeGreaterThan(SEEDS * 2);
  });

  test('the runs inject every kind of fault', () => {
    for (const kind of faultKinds) expect(kinds.get(kind) ?? 0, kind).toBeGreaterThanOrEqual(STRIKES_MIN);
  });

  test('the runs trigger nearly all failpoints', () => {
    const missing = Object.keys(failpointDescriptions).filter((point) => !triggered.has(point));
    expect(missing.length, `never taken: ${missing.join(', ')}`).toBeLessThanOrEqual(FAILPOINTS_MISSING_MAX);
  });
});
