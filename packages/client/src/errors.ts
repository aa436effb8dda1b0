import { type ErrorDetails, FlotillaError, type Outcome, type Retry } from '@flotilla/base';
import type { ClientFailure } from './core/index.ts';

/**
 * Options of a client error. Each error's `code` is a literal type, so that a `switch` narrows. `retry` says
 * whether a retry can help, and `outcome` whether a write was `not-applied` or is `unknown`.
 */

interface ClientErrorOptions {
  readonly outcome?: Outcome;
  readonly retry?: Retry;
  readonly details?: ErrorDetails;
  readonly cause?: unknown;
}

abstract class ClientError extends FlotillaError {
  override readonly outcome: Outcome;
  constructor(message: string, options: ClientErrorOptions = {}) {
    super(message, options.details ?? {}, options.cause === undefined ? undefined : { cause: options.cause });
    this.outcome = options.outcome ?? 'not-applied';
  }
}

/** The condition of a write: a version (0: absent), presence, or a value. */
export type Expectation = number | 'present' | 'value';

/** A condition of a write did not hold; nothing was changed. */
export class ConflictError extends ClientError {
  override readonly code = 'FLOTILLA_CONFLICT';
  override readonly retry = 'never';
  readonly key: string;
  readonly expected: Expectation;
  /** The current version; 0 if the key is absent. */
  readonly actual: number;
  constructor(key: string, expected: Expectation, actual: number, message?: string) {
    const wanted =
      expected === 0
        ? 'to be absent'
        : typeof expected === 'number'
          ? `at version ${expected}`
          : expected === 'present'
            ? 'to be present'
            : 'with another value';
    const found = actual === 0 ? 'it is absent' : `it is at version ${actual}`;
    super(message ?? `"${key}" was expected ${wanted}, but ${found}: read it again before you retry`, {
      details: { key, expected, actual },
    });
    this.key = key;
    this.expected = expected;
    this.actual = actual;
  }
}

/** The operation, including its retries, exceeded its deadline. */
export class DeadlineError extends ClientError {
  override readonly code = 'FLOTILLA_DEADLINE';
  override readonly retry = 'backoff';
}

/** No store that serves the shard was reachable. */
export class UnavailableError extends ClientError {
  override readonly code = 'FLOTILLA_UNAVAILABLE';
  override readonly retry = 'backoff';
}

/** The session expired while the outcome of a write was unknown. Read the key to find out. */
export class SessionExpiredError extends ClientError {
  override readonly code = 'FLOTILLA_SESSION_EXPIRED';
  override readonly retry = 'never';
}

/** A store or this client is at capacity. */
export class OverloadedError extends ClientError {
  override readonly code = 'FLOTILLA_OVERLOADED';
  override readonly retry = 'backoff';
}

/** An argument is invalid; nothing was sent. */
export class InvalidArgumentError extends ClientError {
  override readonly code = 'FLOTILLA_INVALID_ARGUMENT';
  override readonly retry = 'never';
}

/** The value to increment is not a decimal 64-bit integer. */
export class NotANumberError extends ClientError {
  override readonly code = 'FLOTILLA_NOT_A_NUMBER';
  override readonly retry = 'never';
}

/** `json()` was called on a value that is not JSON. */
export class NotJsonError extends ClientError {
  override readonly code = 'FLOTILLA_NOT_JSON';
  override readonly retry = 'never';
}

/** An increment would overflow a 64-bit integer. */
export class OverflowError extends ClientError {
  override readonly code = 'FLOTILLA_OVERFLOW';
  override readonly retry = 'never';
}

/** An append would exceed the value size limit. */
export class ValueTooLargeError extends ClientError {
  override readonly code = 'FLOTILLA_VALUE_TOO_LARGE';
  override readonly retry = 'never';
}

/** The cluster rejected the request. `reason` is a stable code. */
export class RefusedError extends ClientError {
  override readonly code = 'FLOTILLA_REFUSED';
  override readonly retry = 'never';
  readonly reason: string;
  constructor(message: string, options: ClientErrorOptions = {}) {
    super(message, options);
    this.reason = typeof options.details?.reason === 'string' ? options.details.reason : '';
  }
}

/** The user's roles do not allow the call, or its credential has been revoked. */
export class PermissionDeniedError extends ClientError {
  override readonly code = 'FLOTILLA_PERMISSION_DENIED';
  override readonly retry = 'never';
}

/** The protocols of client and store are incompatible. */
export class ProtocolError extends ClientError {
  override readonly code = 'FLOTILLA_PROTOCOL';
  override readonly retry = 'never';
}

/** The stores run a version that does not support the request. */
export class UnsupportedError extends ClientError {
  override readonly code = 'FLOTILLA_UNSUPPORTED';
  override readonly retry = 'never';
}

/** The endpoints belong to a different cluster than expected. */
export class ClusterMismatchError extends ClientError {
  override readonly code = 'FLOTILLA_CLUSTER_MISMATCH';
  override readonly retry = 'never';
}

/** The reason of a lease's signal: the lease has ended, or may have. */
export class LeaseLostError extends ClientError {
  override readonly code = 'FLOTILLA_LEASE_LOST';
  override readonly retry = 'never';
}

/** The changes after a watch's cursor are no longer available. */
export class CursorExpiredError extends ClientError {
  override readonly code = 'FLOTILLA_CURSOR_EXPIRED';
  override readonly retry = 'never';
}

/** The keys of a mirror exceed its `maxKeys` or `maxBytes`. */
export class MirrorFullError extends ClientError {
  override readonly code = 'FLOTILLA_MIRROR_FULL';
  override readonly retry = 'never';
}

/** The caller's signal fired; `cause` is its reason. */
export class AbortedError extends ClientError {
  override readonly code = 'FLOTILLA_ABORTED';
  override readonly retry = 'never';
}

/** The client was closed. */
export class ClosedError extends ClientError {
  override readonly code = 'FLOTILLA_CLOSED';
  override readonly retry = 'never';
}

const classOf = {
  deadline: DeadlineError,
  unavailable: UnavailableError,
  'session-expired': SessionExpiredError,
  overloaded: OverloadedError,
  invalid: InvalidArgumentError,
  refused: RefusedError,
  denied: PermissionDeniedError,
  protocol: ProtocolError,
  unsupported: UnsupportedError,
  'cluster-mismatch': ClusterMismatchError,
  'cursor-expired': CursorExpiredError,
  aborted: AbortedError,
  closed: ClosedError,
} as const;

/** Converts a core failure to its error class. */
export function errorOf(failure: ClientFailure): FlotillaError {
  const { message, outcome, details, cause } = failure;
  return new classOf[failure.code](message, { outcome, details, cause });
}
