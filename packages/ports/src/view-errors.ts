import { CorruptionError, FlotillaError } from '@flotilla/base';

/** A snapshot of the state has expired, or none could be opened. The data is intact, and a new snapshot may succeed. */
export class ViewUnavailableError extends FlotillaError {
  override readonly code = 'FLOTILLA_VIEW_UNAVAILABLE';
  override readonly retry = 'backoff';
}

/**
 * Whether an error means that a view is unavailable. It is also true for a plain `Error`. A failed system call
 * throws one, such as opening a table without a free descriptor. So does an expired snapshot of an adapter that was
 * written for 0.2.0.
 */
export function isViewUnavailable(cause: unknown): cause is Error {
  return cause instanceof ViewUnavailableError || (cause instanceof Error && cause.constructor === Error);
}

/** A block of the state or the log cannot be read. No wrong data was returned, so the state is valid if the block becomes readable. */
export class UnreadableStateError extends CorruptionError {}

/** The disk keeps failing reads, which says nothing about the data. The process must exit without a commit. */
export class DiskReadError extends FlotillaError {
  override readonly code = 'FLOTILLA_DISK_READ';
  override readonly retry = 'backoff';

  constructor(what: string, cause: Error) {
    super(
      `${what} cannot be read (${cause.message}). Nothing was deleted: check the disk and its mount, and try again`,
      {},
      { cause },
    );
  }
}
