import { PassThrough } from 'node:stream';
import { expect, test, vi } from 'vitest';
import { Output } from '../output.ts';
import { LoggedProgress } from './logged-progress.ts';

test('without a terminal, phases that are shorter than the interval still log their progress', () => {
  let nowMs = 0;
  using _ = vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
  const stderr = new PassThrough({ encoding: 'utf8' });
  const output = new Output({ json: false, stdout: new PassThrough(), stderr });
  for (const phase of ['reading', 'sorting', 'verifying', 'restoring']) {
    const progress = new LoggedProgress(output, phase);
    nowMs += 3_000;
    progress.update(1, 2, 1);
  }
  expect(String(stderr.read()).match(/^\w+/gm)).toEqual(['sorting', 'restoring']);
});
