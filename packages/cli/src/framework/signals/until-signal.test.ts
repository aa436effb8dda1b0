import { setProcessKind } from '@flotilla/server/internal/signal-policy';
import { expect, onTestFinished, test, vi } from 'vitest';
import { untilSignal } from './until-signal.ts';

test('a duplicate signal is absorbed for one second, then default handling resumes', async () => {
  // An earlier test in this worker may have run a service, which ignores SIGHUP.
  setProcessKind('command');
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const others = process.listenerCount('SIGHUP');
  const wasAsked = await untilSignal(async (signal) => process.emit('SIGHUP') && signal.aborted);
  expect([wasAsked, process.listenerCount('SIGHUP')]).toEqual([true, others + 1]);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(process.listenerCount('SIGHUP')).toBe(others);
});
