import { report, simulate } from '@flotilla/testkit';
import { expect, test } from 'vitest';
import { layoutOfSeed } from '../../packages/testkit/src/cluster-shape.ts';
import { firstSeed } from '../support/seeds.ts';
import { uncovered } from './coverage.ts';

test('groups grow, shrink and repair themselves under faults', () => {
  const missing = uncovered(firstSeed, ['added', 'removed', 'repairs'], (seed) => {
    const options = {
      seed,
      layout: layoutOfSeed(seed),
      seconds: 6,
      stores: 5,
      clients: 2,
      thinkMs: 100,
      repairPercent: 100,
    };
    const result = simulate(options);
    if (result.failure !== undefined) throw new Error(report(options, result));
    return result.repair;
  });
  expect(missing).toEqual([]);
});
