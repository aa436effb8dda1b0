import { describe, expect, test } from 'vitest';
import { seedsOf } from '../../support/seeds.ts';
import { type RunCounts, runSeed, stateKinds } from './run.ts';

// To replay one seed: FLOTILLA_SEED=N FLOTILLA_SIZE=1 FLOTILLA_TRACE=1 npm run test:integration -- test/sim/library
const seeds = seedsOf('library-seeds');

describe.each(stateKinds)('a library cluster with its state in %s', (kind) => {
  test.each(seeds)(
    'is linearizable and converges, through faults, wipes, new members and upgrades (seed %i)',
    async (seed) => {
      await expect(runSeed(seed, kind)).resolves.toHaveProperty('hash');
    },
  );

  test('repeats a seed exactly, and meets every kind of event', { tags: 'release' }, async () => {
    const runs: RunCounts[] = [];
    for (const seed of [4, 7, 4]) runs.push(await runSeed(seed, kind));
    expect(runs.at(-1)).toEqual(runs[0]);
    for (const name of [
      'appends',
      'unknown',
      'wipes',
      'memberChanges',
      'snapshots',
      'upgrades',
      'wrongClocks',
    ] as const)
      expect(
        runs.some((run) => run[name] > 0),
        name,
      ).toBe(true);
  });
});

test('an upgrade includes a node that is still being added', async () => {
  await expect(runSeed(820_021, 'disk')).resolves.toHaveProperty('hash');
});
