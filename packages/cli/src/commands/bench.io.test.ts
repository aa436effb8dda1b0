import { tmpdir } from 'node:os';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Database } from '../database.ts';
import { runHere } from '../testing/run-here.ts';

test('bench prints what it measured although the file for it cannot be written', async () => {
  const put = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
  vi.spyOn(Database, 'open').mockResolvedValue({ put, close: async () => {} } as unknown as Database);
  onTestFinished(() => void vi.restoreAllMocks());
  const { code, out, err } = await runHere([
    'bench',
    '--duration',
    '100ms',
    '--warmup',
    '0s',
    '--out',
    tmpdir(),
  ]);
  expect(out).toMatch(/^put, 128 callers, .* 0 errors/);
  expect([code, err]).toEqual([1, expect.stringContaining(`error: cannot use ${tmpdir()}`)]);
});
