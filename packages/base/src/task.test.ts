import { expect, test } from 'vitest';
import { resultOf, resultsOf, runTask, type Start, type Task } from './task.ts';

function fixture() {
  const pending: ((value: number) => void)[] = [];
  const results: unknown[] = [];
  const start: Start<number> = (done) => void pending.push(done);
  function* sum(): Task<number> {
    return (yield* resultOf(start)) + (yield* resultOf(start));
  }
  return { pending, results, start, sum, done: (value: unknown) => void results.push(value) };
}

test('a task continues within the callback of its operation', () => {
  const { pending, results, sum, done } = fixture();
  runTask(sum(), { done });
  pending.pop()?.(1);
  expect(results).toEqual([]);
  pending.pop()?.(2);
  expect(results).toEqual([3]);
});

test('a task takes no step that its scheduler has not run', () => {
  const { pending, sum } = fixture();
  const steps: (() => void)[] = [];
  runTask(sum(), { schedule: (step) => steps.push(step) });
  expect(pending).toEqual([]);
  steps.pop()?.();
  pending.pop()?.(1);
  expect([pending.length, steps.length]).toEqual([0, 1]);
});

test('concurrent operations return their results in the order of their starts', () => {
  const { pending, results, start, done } = fixture();
  runTask(resultsOf([]), { done });
  runTask(resultsOf([start, start]), { done });
  pending.pop()?.(2);
  pending.pop()?.(1);
  expect(results).toEqual([[], [1, 2]]);
});
