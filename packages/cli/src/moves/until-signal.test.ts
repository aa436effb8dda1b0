import { expect, onTestFinished, test, vi } from 'vitest';
import { untilSignal } from './until-signal.ts';

test('the copy of a signal that a wrapper passes on does not kill, and one a second later does', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const others = process.listenerCount('SIGHUP');
  const wasAsked = await untilSignal(async (signal) => process.emit('SIGHUP') && signal.aborted);
  expect([wasAsked, process.listenerCount('SIGHUP')]).toEqual([true, others + 1]);
  vi.advanceTimersByTime(1_000);
  expect(process.listenerCount('SIGHUP')).toBe(others);
});
