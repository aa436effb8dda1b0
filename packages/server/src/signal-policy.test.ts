import { expect, onTestFinished, test, vi } from 'vitest';
import { SAME_SIGNAL_MS } from './shutdown-signals.ts';
import { onStop } from './signal-policy.ts';

test.each([
  ['service', 'SIGTERM', 'stop'],
  ['service', 'SIGINT', 'stop force'],
  ['service', 'SIGHUP', 'ignored ignored ignored'],
  ['command', 'SIGTERM', 'stop force'],
  ['command', 'SIGHUP', 'stop force'],
  ['lock', 'SIGQUIT', 'stop force'],
  ['lock', 'SIGTSTP', 'ignored ignored ignored'],
] as const)('a %s gets %s, a duplicate and a repetition: %s', (kind, signal, expected) => {
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const calls: string[] = [];
  const others = process.listeners(signal);
  const release = onStop(
    {
      stop: () => calls.push('stop'),
      force: () => calls.push('force'),
      ignored: () => calls.push('ignored'),
    },
    kind,
  );
  for (const ms of [0, SAME_SIGNAL_MS, 1]) {
    vi.advanceTimersByTime(ms);
    for (const listener of process.listeners(signal)) if (!others.includes(listener)) listener(signal);
  }
  release();
  expect([calls.join(' '), process.listeners(signal)]).toEqual([expected, others]);
});
