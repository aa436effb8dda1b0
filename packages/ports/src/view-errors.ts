import { FlotillaError } from '@flotilla/base';

/** A snapshot of the state has expired, or none could be opened. The data is intact, and a new snapshot may succeed. */
export class ViewUnavailableError extends FlotillaError {
  override readonly code = 'FLOTILLA_VIEW_UNAVAILABLE';
  override readonly retry = 'backoff';
}

/** Also true for a failed system call, such as opening a table when the process has no free file descriptor. */
export function isViewUnavailable(cause: unknown): cause is Error {
  return cause instanceof ViewUnavailableError || (cause instanceof Error && 'syscall' in cause);
}
