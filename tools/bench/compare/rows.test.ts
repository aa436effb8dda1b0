import { expect, test } from 'vitest';
import { medianRound, ratioCells } from '../lib/ratios.ts';
import { RELEASE } from '../lib/release.ts';
import { planOf, select } from './rows.ts';

const plan = planOf(1_000, [2_000, 3_000]);

const measured = (...ids: string[]): string[] =>
  select(plan, ids).cases.map(({ subject, load }) => `${subject.name}: ${load.workload} x ${load.callers}`);

test('the plan measures both sides of every row, and nothing else', () => {
  expect(new Set(plan.rows.flatMap(({ of, to }) => [of, to]))).toEqual(new Set(plan.cases));
});

test('selected rows measure a shared reference once', () => {
  expect(measured('large')).toEqual([
    'Flotilla with 1,000 keys: put x 512',
    'Flotilla with 2,000 keys: put x 512',
    'Flotilla with 3,000 keys: put x 512',
  ]);
});

test('both versions run the same uncached cases, before any cached case', () => {
  const { cases } = planOf(1_000, [2_000]);
  const [ours, released] = ['Flotilla', RELEASE].map((name) =>
    cases
      .filter(({ subject }) => subject.name === `${name} with 2,000 keys`)
      .slice(0, 4)
      .map(({ load, disk, stretch }) => ({ load, disk, stretch })),
  );
  expect(ours?.map(({ disk }) => disk)).toEqual(['uncached', 'slow', 'uncached', 'slow']);
  expect(ours).toEqual(released);
});

test.each([
  [[9, 2.5, 1], { least: 2.5 }, 'Met'],
  [[9, 2.49, 1], { least: 2.5 }, 'Not met'],
  [[1], { most: 1 }, 'Met'],
  [[1.01], { most: 1 }, 'Not met'],
  [[0], { most: 1 }, 'Not met'],
  [[Number.POSITIVE_INFINITY], { least: 1 }, 'Not met'],
])('the median of %j against %j: %s', (values, target, result) => {
  expect(ratioCells({ name: '', values, target }).at(-1)).toBe(result);
});

test('the figures that are shown belong to the round with the median ratio', () => {
  const rounds = [
    { ours: 20, theirs: 20 },
    { ours: 30, theirs: 10 },
    { ours: 10, theirs: 5 },
  ];
  expect(medianRound(rounds, ({ ours, theirs }) => ours / theirs)).toEqual({ ours: 10, theirs: 5 });
});
