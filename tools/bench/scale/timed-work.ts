import { existsSync } from 'node:fs';
import { pause } from '../../../test/support/process/waits.ts';
import { memoryMiB } from '../lib/vitals.ts';

const POLL_MS = 100;
/** The first few steps of an operation say little about its pace. */
const OBSERVED_SHARE_MIN = 0.1;

export interface Duration {
  readonly seconds: number;
  /** The work was abandoned, and the rest of its duration is extrapolated. */
  readonly isEstimate: boolean;
}

export interface ShareSample {
  readonly atMs: number;
  /** From 0 to 1. */
  readonly share: number;
}

/** Extrapolates the pace between the first and the last step, so that the time before the first counts only once. */
export function estimatedMs(first: ShareSample, last: ShareSample): number {
  return last.atMs + ((1 - last.share) * (last.atMs - first.atMs)) / (last.share - first.share);
}

/**
 * Starts work, and polls its share until that is 1. After `windowMs`, it returns an estimate as soon as it has seen
 * enough progress.
 */
export async function timeWork(
  windowMs: number,
  start: () => Promise<() => number | Promise<number>>,
): Promise<Duration> {
  const startedAt = performance.now();
  const poll = await start();
  let first: ShareSample | undefined;
  let last: ShareSample | undefined;
  for (; ; await pause(POLL_MS)) {
    const share = await poll();
    const atMs = performance.now() - startedAt;
    if (share >= 1) return { seconds: atMs / 1_000, isEstimate: false };
    if (share > (last?.share ?? 0)) last = { atMs, share };
    first ??= last;
    if (first === undefined || last === undefined) continue;
    if (atMs > windowMs && last.share - first.share >= OBSERVED_SHARE_MIN)
      return { seconds: estimatedMs(first, last) / 1_000, isEstimate: true };
  }
}

/** Adds the peak memory of the largest process. The list may change meanwhile. */
export async function withPeakMemory<T>(
  processes: readonly { readonly pid: number }[],
  work: () => Promise<T>,
): Promise<T & { readonly peakMiB: number }> {
  let peakMiB = 0;
  const sample = (): void => {
    for (const each of processes)
      if (existsSync(`/proc/${each.pid}`)) peakMiB = Math.max(peakMiB, memoryMiB(each) || 0);
  };
  using _sampler = setInterval(sample, POLL_MS);
  const result = await work();
  sample();
  return { ...result, peakMiB };
}
