import { report, type SimulationOptions, simulate } from '@flotilla/testkit';
import { expect, test } from 'vitest';
import { layoutOfSeed } from '../../packages/testkit/src/cluster-shape.ts';
import { firstSeed } from '../support/seeds.ts';
import { uncovered } from './coverage.ts';

// A few short runs of the transaction and watch workloads under all faults. The long suite runs fresh seeds.

function run(options: SimulationOptions) {
  const result = simulate(options);
  if (result.failure !== undefined) throw new Error(report(options, result));
  return result;
}

test('transactions, watches and backups keep their guarantees through faults, moves and splits', {
  tags: 'release',
}, () => {
  const names = [
    'distributed',
    'conflicts',
    'lockHandovers',
    'watchEvents',
    'resumedWatches',
    'backups',
    'backupIntents',
    'points',
    'clientCrashes',
    'clientPauses',
    'moves',
    'splits',
  ] as const;
  const missing = uncovered(firstSeed, names, (seed) => {
    const { coordination, moves, splits } = run({
      seed,
      layout: layoutOfSeed(seed),
      workload: 'coordination',
      seconds: 4,
      stores: 4,
      movesMs: 400,
      thinkMs: 30,
    });
    return { ...coordination, moves: moves.done, splits: splits?.done ?? 0 };
  });
  expect(missing).toEqual([]);
});

test('snapshots are right or lost through faults, moves and splits', () => {
  const missing = uncovered(firstSeed, ['readSnapshots', 'lostSnapshots', 'moves', 'splits'], (seed) => {
    const layout = layoutOfSeed(seed);
    const shape = { seconds: 2, stores: 3, groups: 2, clients: 2, movesMs: 400, thinkMs: 40 };
    const { coordination, moves, splits } = run({ seed, layout, workload: 'snapshot', ...shape });
    return { ...coordination, moves: moves.done, splits: splits?.done ?? 0 };
  });
  expect(missing).toEqual([]);
});

test('a seed determines every event of a run with client crashes', { tags: 'release' }, () => {
  const options = { seed: firstSeed, workload: 'coordination', seconds: 2 } as const;
  expect(run(options).hash).toBe(run(options).hash);
});
