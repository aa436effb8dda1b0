// @module-tag release
import { report, simulate } from '@flotilla/testkit';
import { expect, test } from 'vitest';

test('runs across regions pass under regional faults and placement policies', { tags: 'release' }, () => {
  const run = (seed: number) => {
    const options = {
      seed,
      seconds: 8,
      movesMs: 700,
      clients: 3,
      burst: 1,
      thinkMs: 200,
      regionsPercent: 100,
    };
    const result = simulate(options);
    if (result.failure !== undefined) throw new Error(report(options, result));
    return result;
  };
  const results = [1, 2, 3].map(run);
  const hasPlacedPrefix = () => results.some(({ regions }) => (regions?.prefixChecks ?? 0) > 0);
  // Which runs place a prefix depends on the timing of the stores.
  while (!hasPlacedPrefix() && results.length < 12) results.push(run(results.length + 1));
  const kinds = results.flatMap(({ faultCounts }) => Object.keys(faultCounts));
  expect(kinds.filter((kind) => kind.startsWith('region-')).length).toBeGreaterThan(1);
  expect(hasPlacedPrefix()).toBe(true);
  expect(results.some(({ moves }) => moves.done > 0)).toBe(true);
});

test.each([
  ['a repaired store forwards a placement policy late', 8_100_168, 50],
  ['their client is far from the leaders', 8_500_034, 100],
])('the final checks pass when %s', (_, seed, regionsPercent) => {
  const options = {
    seed,
    seconds: 6,
    movesMs: 400,
    workload: 'coordination',
    stores: 4,
    repairPercent: 50,
    learnersPercent: 100,
    regionsPercent,
    doublingsPercent: 100,
  } as const;
  expect(simulate(options).failure).toBeUndefined();
});
