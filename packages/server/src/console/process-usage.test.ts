import { expect, onTestFinished, test, vi } from 'vitest';
import { processUsage } from './process-usage.ts';

test('keeps the previous memory sample while the process has no free descriptor', () => {
  const rss = vi.spyOn(process.memoryUsage, 'rss');
  onTestFinished(() => rss.mockRestore());
  rss
    .mockReturnValueOnce(100)
    .mockImplementationOnce(() => {
      throw new Error('EMFILE: too many open files, uv_resident_set_memory');
    })
    .mockReturnValueOnce(200);
  expect(Array.from({ length: 3 }, () => processUsage().memoryBytes)).toEqual([100, 100, 200]);
});
