import { expect, test, vi } from 'vitest';
import { countTests, type FileResult } from './test-report.ts';

function file(name: string, status: string, ...tests: readonly string[]): FileResult {
  return {
    name,
    status,
    assertionResults: tests.map((each) => ({
      status: each,
      fullName: 'title',
      failureMessages: ['reason\nstack'],
    })),
  };
}

const files = [file('/a.test.ts', 'passed', 'passed', 'skipped'), file('/b.test.ts', 'passed', 'skipped')];

test('skips are counted separately', () => {
  expect(countTests(files, 0, undefined, vi.fn())).toEqual({ passed: 1, failed: 0, skipped: 2 });
});

test('a skip outside the allowed files fails and is named', () => {
  const log = vi.fn();
  expect(countTests(files, 0, ['a.test'], log)).toEqual({ passed: 1, failed: 1, skipped: 1 });
  expect(log.mock.calls).toEqual([['failed: /b.test.ts: title: unexpected skip']]);
  expect(countTests(files, 0, [], log).failed).toBe(2);
});

test('a file or a run that fails outside any test counts as one failure', () => {
  const broken = [file('/a.test.ts', 'failed'), file('/b.test.ts', 'failed', 'failed')];
  const log = vi.fn();
  expect(countTests(broken, 1, undefined, log).failed).toBe(2);
  expect(log.mock.calls.flat()).toEqual([
    'failed: /a.test.ts: an error outside its tests',
    'failed: /b.test.ts: title: reason',
  ]);
  expect(countTests(files, 1, undefined, vi.fn()).failed).toBe(1);
});
