import { FlotillaError } from '@flotilla/base';

/** A snapshot of the state has expired, or none could be opened. The data is intact, and a new snapshot may succeed. */
export class ViewUnavailableError extends FlotillaError {
  override readonly code = 'FLOTILLA_VIEW_UNAVAILABLE';
  override readonly retry = 'backoff';
}

/**
 * Also true for a plain `Error`. A failed system call throws one, such as opening a table without a free descriptor. So
 * does an expired snapshot of an adapter that was written for 0.2.0.
 */
export function isViewUnavailable(cause: unknown): cause is Error {
  return cause instanceof ViewUnavailableError || (cause instanceof Error && cause.constructor === Error);
}
