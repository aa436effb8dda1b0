import { CorruptionError } from '@flotilla/base';
import { ViewUnavailableError } from '@flotilla/ports';
import { failureOf, LOST_AFTER_MS, waitForRead } from '../../read-errors/wait-for-read.ts';
import type { TableFiles } from '../ports.ts';
import type { TableInfo } from './format.ts';

const PROBED_TABLES = 4;

/** Called after `read` has failed once. Returns when it has succeeded. */
export type RetryRead = (read: () => void, table: TableInfo, offset: number) => void;

/** For jobs, hints and offline work. Its `CorruptionError` only locates the failure, and has any system error as its cause. */
export const retryAtOnce: RetryRead = (read, _table, offset) => {
  const failure = failureOf(read) && failureOf(read);
  if (failure !== undefined) throw unreadable(failure, offset);
};

/** Returns the retry policy of a reader that tries again later, as `SnapshotOptions.failsFast` describes. */
export function retryOrPostpone(files: TableFiles): RetryRead {
  return (read, table, offset) => {
    const failure = failureOf(read) && failureOf(read);
    if (failure === undefined) return;
    if (isIsolated(failure, files, table)) throw unreadable(failure, offset);
    throw new ViewUnavailableError(`the disk fails its reads (${failure.message}): check it, and try again`);
  };
}

/**
 * Returns the retry policy of lookups and scans. Throws `CorruptionError` for a lost block, and `DiskReadError` if
 * the whole disk keeps failing.
 */
export function retryWithPauses(files: TableFiles): RetryRead {
  /** One fault often affects many blocks and replicas, which must not each block the store for the whole time. */
  let lostAtMs = Number.NEGATIVE_INFINITY;
  return (read, table, offset) => {
    const isKnown = files.pause(0) - lostAtMs < LOST_AFTER_MS;
    const failure = waitForRead({
      what: `table ${table.number} of the state`,
      read,
      isIsolated: (each) => isIsolated(each, files, table),
      pause: (ms) => files.pause(ms),
      lostAfterMs: isKnown ? 0 : LOST_AFTER_MS,
    });
    if (failure === undefined) return;
    lostAtMs = files.pause(0);
    throw unreadable(failure, offset);
  };
}

/** Whether the failure concerns the stored bytes: the volume is there, and it returns wrong bytes or serves other reads. */
export function isIsolated(failure: unknown, files: TableFiles, { number, bytes }: TableInfo): boolean {
  let others: readonly number[];
  try {
    others = files.list().slice(0, PROBED_TABLES);
  } catch {
    return false;
  }
  if (failure instanceof CorruptionError || files.probe(number, bytes - 1)) return true;
  return [number, ...others].some((each) => files.probe(each, 0));
}

function unreadable(cause: Error, offset: number): CorruptionError {
  if (cause instanceof CorruptionError) return cause;
  return new CorruptionError(`the block at ${offset} cannot be read (${cause.message})`, {}, { cause });
}
