/**
 * Whether repeating a request can help.
 *
 * - `backoff`: the same request may succeed after a delay.
 * - `never`: it will fail again until something else changes.
 * - `refresh-route`: another store may serve it. The client handles this case, so applications do not see it.
 */
export type Retry = 'never' | 'refresh-route' | 'backoff';

/**
 * What happened to a write that failed.
 *
 * - `not-applied`: nothing changed.
 * - `unknown`: the write may have been applied, or may still be. Repeat it only with a condition.
 */
export type Outcome = 'not-applied' | 'unknown';

export type ErrorDetails = Readonly<Record<string, unknown>>;

/**
 * Base class of all public errors. `code`, `retry` and `outcome` are for programs. The message is for people:
 * it says what failed, where and why, and what to do.
 */
export abstract class FlotillaError extends Error {
  /** Identifies the kind of error. Codes do not change between releases; messages may. */
  abstract readonly code: `FLOTILLA_${string}`;
  /** Whether repeating the request can help. */
  abstract readonly retry: Retry;
  /** Whether a write may have been applied. */
  readonly outcome: Outcome = 'not-applied';
  /** Further facts for logs, such as the key or the shard. */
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
