/** Decides what a failed read of a table means. One failure proves nothing, because the disk may be unavailable for a while. */
import { backoffMs, CorruptionError } from '@flotilla/base';
import { DiskReadError } from '@flotilla/ports';
import type { TableFiles } from '../ports.ts';
import type { TableInfo } from './format.ts';

const ATTEMPTS_MIN = 3;
const PAUSE_MS_MAX = 100;
/** A block is lost once it has failed for this long while other reads succeeded. */
export const LOST_AFTER_MS = 5_000;
/** How long a read waits for a disk on which other reads fail too. */
export const OUTAGE_MS_MAX = 30_000;
const PROBED_TABLES = 4;

/** Called after `read` has failed once. Returns when it has succeeded. */
export type RetryRead = (read: () => void, table: TableInfo, offset: number) => void;

/** For jobs, which must not delay flushes. Its `CorruptionError` only locates the failure, and has the system error as its cause. */
export const retryAtOnce: RetryRead = (read, _table, offset) => {
  for (let attempts = 2; ; attempts++) {
    const failure = failureOf(read);
    if (failure === undefined) return;
    if (attempts === ATTEMPTS_MIN) throw unreadable(failure, offset);
  }
};

/**
 * For lookups and scans, which are synchronous and cannot be postponed: a failing disk blocks them as a slow one does. Throws
 * `CorruptionError` for a lost block, and `DiskReadError` if the whole disk keeps failing.
 */
export function retryWithPauses(files: TableFiles): RetryRead {
  /** The replicas that share a table do not each wait for the same result. */
  const tablesWithLoss = new Set<number>();
  return (read, table, offset) => {
    const startMs = files.pause(0);
    let outageEndMs = startMs;
    let isolatedFailures = 0;
    for (let attempts = 2, nowMs = startMs; ; attempts++) {
      const failure = failureOf(read);
      if (failure === undefined) return;
      if (isIsolated(failure, files, table)) {
        const hasPersisted =
          failure instanceof CorruptionError ||
          tablesWithLoss.has(table.number) ||
          nowMs - outageEndMs >= LOST_AFTER_MS;
        if (++isolatedFailures >= ATTEMPTS_MIN && hasPersisted) {
          tablesWithLoss.add(table.number);
          throw unreadable(failure, offset);
        }
      } else if (nowMs - startMs >= OUTAGE_MS_MAX) {
        throw new DiskReadError(`table ${table.number} of the state`, failure);
      } else {
        outageEndMs = nowMs;
        isolatedFailures = 0;
      }
      nowMs = files.pause(backoffMs(attempts - 2, 1, PAUSE_MS_MAX));
    }
  };
}

/** Whether the failure concerns the stored bytes: the disk returned wrong ones, or it serves other reads. */
export function isIsolated(failure: unknown, files: TableFiles, table: TableInfo): boolean {
  if (failure instanceof CorruptionError) return true;
  if ((failure as NodeJS.ErrnoException).code !== 'EIO') return false;
  if (files.probe(table.number, 0) || files.probe(table.number, table.bytes - 1)) return true;
  try {
    return files.list().some((number, at) => at < PROBED_TABLES && files.probe(number, 0));
  } catch {
    return false;
  }
}

/** Throws a bug, and a lack of descriptors, which cannot end while the thread waits. */
function failureOf(read: () => void): Error | undefined {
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

function unreadable(cause: Error, offset: number): CorruptionError {
  if (cause instanceof CorruptionError) return cause;
  return new CorruptionError(`the block at ${offset} cannot be read (${cause.message})`, {}, { cause });
}
