import { expect, onTestFinished, test, vi } from 'vitest';
import { unlessDiskFull } from './full-disk.ts';

test('a slow commit is awaited until the disk is full', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let isFull = false;
  const failed = vi.fn();
  unlessDiskFull({ path: 'data', disk: { isExhausted: () => isFull } }, new Promise(() => {})).catch(failed);
  await vi.advanceTimersByTimeAsync(10_000);
  expect(failed).not.toHaveBeenCalled();
  isFull = true;
  await vi.advanceTimersByTimeAsync(1_000);
  expect(failed).toHaveBeenCalledWith(expect.objectContaining({ code: 'FLOTILLA_FILE' }));
  expect(vi.getTimerCount()).toBe(0);
});
