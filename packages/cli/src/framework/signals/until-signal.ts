import { onStop } from '@flotilla/server/internal/signal-policy';
import { SAME_SIGNAL_MS } from '@flotilla/server/signals';
import { CommandFailure, ExitCode } from '../failure.ts';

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
  let duplicatesEnded: Promise<void> | undefined;
  const release = onStop({
    stop: () => {
      duplicatesEnded = new Promise((resolve) => setTimeout(resolve, SAME_SIGNAL_MS).unref());
      stop.abort();
    },
  });
  running++;
  try {
    return await work(stop.signal);
  } finally {
    running--;
    // A duplicate of the signal must not end the process while it prints its result.
    if (duplicatesEnded === undefined) release();
    else void duplicatesEnded.then(release);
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
