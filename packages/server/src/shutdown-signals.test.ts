import { expect, onTestFinished, test, vi } from 'vitest';
import { onShutdownSignal } from './shutdown-signals.ts';

test('signals within a second of the first are ignored, and a later one is delivered', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const calls: string[] = [];
  const hooks = { asked: () => calls.push('asked'), askedAgain: () => calls.push('again') };
  onTestFinished(onShutdownSignal(['SIGHUP'], hooks));
  for (const ms of [0, 1_000, 1]) {
    vi.advanceTimersByTime(ms);
    process.emit('SIGHUP');
  }
  expect(calls).toEqual(['asked', 'again']);
});
