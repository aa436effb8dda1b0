import type { Result } from './running.ts';

/** Polling with a timeout, for conditions that raise no event. */

/** A poll often costs every store a request, so the interval grows with the time waited. */
const POLL_INTERVAL = { msMin: 20, msMax: 250, shareOfWait: 0.1 };

export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** Polls until the callback returns a value other than undefined or false. */
export async function until<T>(
  what: string,
  poll: () => T | undefined | false | Promise<T | undefined | false>,
  timeoutMs = 30_000,
): Promise<T> {
  const { msMin, msMax, shareOfWait } = POLL_INTERVAL;
  const startMs = performance.now();
  for (;;) {
    const found = await poll();
    if (found !== undefined && found !== false) return found;
    const waitedMs = performance.now() - startMs;
    if (waitedMs > timeoutMs) throw new Error(`timed out after ${timeoutMs} ms waiting for ${what}`);
    await pause(Math.min(msMax, Math.max(msMin, shareOfWait * waitedMs)));
  }
}

export interface Commands {
  run(args: readonly string[]): Promise<Result>;
}

/** Waits for the first line of `status` to start with `word`. Reported health lags slightly behind events. */
export function health(cluster: Commands, word: 'Healthy' | 'Degraded' | 'Unavailable'): Promise<string> {
  return until(`a status that begins with ${word}`, async () => {
    const { out } = await cluster.run(['status']);
    const first = out.split('\n')[0] ?? '';
    return first.startsWith(word) ? first : undefined;
  });
}
