/** What a caller may do about a failure. */
export type Retry = 'never' | 'refresh-route' | 'backoff';

/** What a caller may assume about a write that failed. */
export type Outcome = 'not-applied' | 'unknown';

export type ErrorDetails = Readonly<Record<string, unknown>>;

/**
 * Base class of all public errors. `code`, `retry` and `outcome` are for programs. The message is for people:
 * it says what failed, where and why, and what to do.
 */
export abstract class FlotillaError extends Error {
  abstract readonly code: `FLOTILLA_${string}`;
  abstract readonly retry: Retry;
  readonly outcome: Outcome = 'not-applied';
  readonly details: ErrorDetails;
  constructor(message: string, details: ErrorDetails = {}, options?: ErrorOptions) {
    super(message, options);
    this.name = new.target.name;
    this.details = details;
  }
}

/** Malformed external input. The receiving component replies with an error or closes the connection. */
export class DecodeError extends FlotillaError {
  override readonly code = 'FLOTILLA_DECODE';
  override readonly retry = 'never';
}

/** Stored data failed an integrity check. Never treated as absence (rule L8). */
export class CorruptionError extends FlotillaError {
  override readonly code = 'FLOTILLA_CORRUPTION';
  override readonly retry = 'never';
}

/**
 * An entry, snapshot or stored state in a format that this version does not support. It is thrown before anything
 * changes. The replica stops until a newer binary runs: skipping the data would make it diverge.
 */
export class NewerFormatError extends FlotillaError {
  override readonly code = 'FLOTILLA_NEWER_FORMAT';
  override readonly retry = 'never';
}

/** Invalid flags, files or arguments. */
export class UsageError extends FlotillaError {
  override readonly code = 'FLOTILLA_USAGE';
  override readonly retry = 'never';
}
