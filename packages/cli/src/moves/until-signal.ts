import { SAME_SIGNAL_MS } from '@flotilla/server/signals';
import { CommandFailure, ExitCode } from '../failure.ts';

const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

let running = 0;

/** Whether a signal would now reach work that ends by itself. */
export function isAwaitingSignal(): boolean {
  return running > 0;
}

/** Runs interruptible work. The first signal aborts it; a later one terminates the process. */
export async function untilSignal<T>(
  work: (signal: AbortSignal) => Promise<T>,
  stop: AbortController = new AbortController(),
): Promise<T> {
  const onSignal = (): void => stop.abort();
  const release = (): void => {
    for (const signal of signals) process.off(signal, onSignal);
  };
  for (const signal of signals) process.on(signal, onSignal);
  stop.signal.addEventListener('abort', () => setTimeout(release, SAME_SIGNAL_MS).unref());
  running++;
  try {
    return await work(stop.signal);
  } finally {
    running--;
    if (!stop.signal.aborted) release();
  }
}

/** The error of a command whose wait was ended by a signal. A script must not take the work for finished. */
export function interrupted(advice: string): CommandFailure {
  return new CommandFailure(
    `stopped by a signal while waiting; ${advice}`,
    ExitCode.refused,
    'FLOTILLA_ABORTED',
    {
      retry: 'never',
      outcome: 'unknown',
    },
  );
}
