import { expect, onTestFinished, test, vi } from 'vitest';
import { onAskedToEnd } from './signals.ts';

test('signals within a second of the first are ignored, and a later one is delivered', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const heard: string[] = [];
  const hooks = { asked: () => heard.push('asked'), askedAgain: () => heard.push('again') };
  onTestFinished(onAskedToEnd(['SIGHUP'], hooks));
  for (const ms of [0, 1_000, 1]) {
    vi.advanceTimersByTime(ms);
    process.emit('SIGHUP');
  }
  expect(heard).toEqual(['asked', 'again']);
});
