/** Decides what a failed read means. One failure proves nothing, because the disk may be unavailable for a while. */
import { backoffMs, CorruptionError } from '@flotilla/base';
import { DiskReadError } from '@flotilla/ports';

const ISOLATED_FAILURES_MIN = 3;
const PAUSE_MS_MAX = 100;
/** A block is lost once it has failed for this long while other reads succeeded. */
export const LOST_AFTER_MS = 5_000;
/** How long a read waits for a disk on which other reads fail too. */
export const OUTAGE_MS_MAX = 30_000;

interface FailedRead {
  /** Names the file in a message. */
  readonly what: string;
  /** Tries again. Throws a system error, or `CorruptionError` for wrong bytes. */
  readonly read: () => void;
  /** Whether the failure concerns only these bytes, and not the whole disk. */
  readonly isIsolated: (failure: Error) => boolean;
  /** Blocks the thread, and returns the monotonic time in milliseconds. */
  readonly pause: (ms: number) => number;
  readonly lostAfterMs?: number;
}

/**
 * Repeats a synchronous read that cannot be postponed, so a failing disk blocks it as a slow one does. Returns
 * undefined after a success, or the last failure of a lost block. Throws `DiskReadError` if the whole disk keeps
 * failing.
 */
export function waitForRead({
  what,
  read,
  isIsolated,
  pause,
  lostAfterMs = LOST_AFTER_MS,
}: FailedRead): Error | undefined {
  const startMs = pause(0);
  let outageEndMs = startMs;
  let isolatedFailures = 0;
  for (let retries = 0, nowMs = startMs; ; retries++) {
    const failure = failureOf(read);
    if (failure === undefined) return undefined;
    if (isIsolated(failure)) {
      const hasPersisted = nowMs - outageEndMs >= lostAfterMs;
      if (++isolatedFailures >= ISOLATED_FAILURES_MIN && hasPersisted) return failure;
    } else if (nowMs - startMs >= OUTAGE_MS_MAX) throw new DiskReadError(what, failure);
    else {
      outageEndMs = nowMs;
      isolatedFailures = 0;
    }
    const pauseMs = backoffMs(retries, 1, PAUSE_MS_MAX);
    nowMs = Math.max(nowMs + pauseMs, pause(pauseMs));
  }
}

/** Throws a bug, and a lack of descriptors, which cannot end while the thread waits. */
export function failureOf(read: () => void): Error | undefined {
  try {
    read();
    return undefined;
  } catch (error) {
    const { code, syscall } = error as NodeJS.ErrnoException;
    const isDiskError = syscall !== undefined && code !== 'EMFILE' && code !== 'ENFILE';
    if (isDiskError || error instanceof CorruptionError) return error as Error;
    throw error;
  }
}
