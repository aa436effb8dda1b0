import { expect, test } from 'vitest';
import { runSabotage } from './system/ask.ts';
import { sabotages } from './system/index.ts';
import { searchOrder } from './system/seeds.ts';

/** A sample of sabotages of different kinds that are caught within a few seeds. The long suite `mutants-system` runs all. */
const sample = [
  'answers-before-the-commit',
  'log-dropped-beyond-the-durable-state',
  'writes-after-the-freeze',
  'range-cache-misses-writes',
];
const SAMPLE_SEEDS = 200;
const TEST_MS_MAX = 300_000;

test('sabotage names are unique', () => {
  const names = new Set(sabotages.map(({ name }) => name));
  expect(names.size).toBe(sabotages.length);
});

test.each(sample)('the simulator detects the sabotage %s', { timeout: 2 * TEST_MS_MAX }, async (name) => {
  const verdict = await runSabotage({ name, seeds: searchOrder(name, SAMPLE_SEEDS) }, TEST_MS_MAX);
  expect(verdict).toMatchObject({ kind: 'caught' });
  const checkers = sabotages.find((each) => each.name === name)?.checkers ?? [];
  expect(checkers).toContain(verdict.kind === 'caught' ? verdict.checker : '');
});
