import { type ErrorDetails, FlotillaError, type Outcome, quote, type Retry } from '@flotilla/base';
import type { ClientFailure } from './core/index.ts';

// The comment of each class is its entry in the error reference: what happened, then what to do. Each `code` has a
// literal type, so that a `switch` narrows.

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

/**
 * A condition of a write or a check of a transaction did not hold, and nothing was changed. Read the key again before
 * you retry.
 */
export class ConflictError extends ClientError {
  override readonly code = 'FLOTILLA_CONFLICT';
  override readonly retry = 'never';
  /** The key whose condition did not hold. */
  readonly key: string;
  /** The condition that did not hold. */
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
    super(message ?? `${quote(key)} was expected ${wanted}, but ${found}: read it again before you retry`, {
      details: { key, expected, actual },
    });
    this.key = key;
    this.expected = expected;
    this.actual = actual;
  }
}

/**
 * The timeout passed, including all retries. Check `outcome` before you repeat a write. If this is frequent, reduce
 * the load or increase the timeout.
 */
export class DeadlineError extends ClientError {
  override readonly code = 'FLOTILLA_DEADLINE';
  override readonly retry = 'backoff';
}

/**
 * No store could serve the call in time: the stores are unreachable, or the key's group has no leader. Retry after a
 * delay, and check the endpoints and `flotilla status`.
 */
export class UnavailableError extends ClientError {
  override readonly code = 'FLOTILLA_UNAVAILABLE';
  override readonly retry = 'backoff';
}

/**
 * A write got no response, and its session has expired or was evicted, so the client cannot repeat it safely. Read the key
 * to find out whether it was applied.
 */
export class SessionExpiredError extends ClientError {
  override readonly code = 'FLOTILLA_SESSION_EXPIRED';
  override readonly retry = 'never';
}

/**
 * A store or this client is at capacity, or the user has exceeded a rate limit. Retry with fewer concurrent calls, after
 * `details.retryAfterMs` if that is set.
 */
export class OverloadedError extends ClientError {
  override readonly code = 'FLOTILLA_OVERLOADED';
  override readonly retry = 'backoff';
}

/** An argument is invalid or exceeds a limit. Correct the call as the message says. */
export class InvalidArgumentError extends ClientError {
  override readonly code = 'FLOTILLA_INVALID_ARGUMENT';
  override readonly retry = 'never';
}

/** `increment` found a value that is not a decimal 64-bit integer. Replace the value, or use another key. */
export class NotANumberError extends ClientError {
  override readonly code = 'FLOTILLA_NOT_A_NUMBER';
  override readonly retry = 'never';
}

/** `json()` was called on a value that is not JSON. Read it with `text()` or `value`. */
export class NotJsonError extends ClientError {
  override readonly code = 'FLOTILLA_NOT_JSON';
  override readonly retry = 'never';
}

/** One reason why a value is invalid. */
export interface ValueIssue {
  /** The property names and indexes that lead to the invalid part; empty for the whole value. */
  readonly path: readonly PropertyKey[];
  /** What is wrong with that part. */
  readonly message: string;
}

/**
 * A value that a typed view reads or writes is not JSON, fails the view's schema, or would not return as it was written.
 * Correct the value, or replace or delete the stored record.
 */
export class InvalidValueError extends ClientError {
  override readonly code = 'FLOTILLA_INVALID_VALUE';
  override readonly retry = 'never';
  /** The key, without the prefix of the view. */
  readonly key: string;
  /** The version of the invalid record, or 0 if it is not known. Undefined if the value was rejected by a write. */
  readonly version: number | undefined;
  /** All reasons. The message has the first five. It is not enumerable, because some validators quote the value. */
  declare readonly issues: readonly ValueIssue[];
  constructor(message: string, key: string, version: number | undefined, issues: readonly ValueIssue[]) {
    super(message, { details: { key } });
    this.key = key;
    this.version = version;
    Object.defineProperty(this, 'issues', { value: issues });
  }
}

/**
 * A collection already has a record with this key, or with the same values in a unique index. Change the record, or the one that
 * `key` names. A write that throws it has changed nothing.
 */
export class DuplicateError extends ClientError {
  override readonly code = 'FLOTILLA_DUPLICATE';
  override readonly retry = 'never';
  /** The name of the unique index, or `primary`. */
  readonly index: string;
  /** The fields that identify the existing record. */
  readonly key: Readonly<Record<string, unknown>>;
  constructor(message: string, index: string, key: Readonly<Record<string, unknown>>) {
    super(message, { details: { index } });
    this.index = index;
    this.key = key;
  }
}

/**
 * An index of a collection is not built in this partition, or the partition is being loaded or deleted. Call `buildIndexes`, or finish
 * that command.
 */
export class IndexNotReadyError extends ClientError {
  override readonly code = 'FLOTILLA_INDEX_NOT_READY';
  override readonly retry = 'never';
}

/**
 * The result of `increment` would not fit in a signed 64-bit integer. Reset the counter, or add less. Reading the `value`
 * of a result also throws it beyond 2^53, although the increment was applied. Read `text` instead.
 */
export class OverflowError extends ClientError {
  override readonly code = 'FLOTILLA_OVERFLOW';
  override readonly retry = 'never';
}

/**
 * The result of an increment would be below its `min` or above its `max`. Nothing was changed, including the other writes
 * of its transaction.
 */
export class OutOfRangeError extends ClientError {
  override readonly code = 'FLOTILLA_OUT_OF_RANGE';
  override readonly retry = 'never';
  /** The key of the increment. */
  readonly key: string;
  constructor(key: string, message: string, current: string) {
    super(message, { details: { key, current } });
    this.key = key;
  }

  /** The value to which the increment could not be added. Beyond 2^53, reading it throws: use the text in `details.current`. */
  get current(): number {
    const current = Number(this.details.current);
    if (Number.isSafeInteger(current)) return current;
    throw new OverflowError(
      'the counter is beyond 2^53, where a number is not exact: use BigInt(error.details.current)',
    );
  }
}

/** A different request was applied with this request ID, and this one was not. Use a new ID for each request. */
export class RequestIdReusedError extends ClientError {
  override readonly code = 'FLOTILLA_REQUEST_ID_REUSED';
  override readonly retry = 'never';
}

/** `settle` has reported this request ID as not applied, which is final. Send the request with a new ID. */
export class RequestCancelledError extends ClientError {
  override readonly code = 'FLOTILLA_REQUEST_CANCELLED';
  override readonly retry = 'never';
}

/** `append` would make the value larger than 1 MiB. Continue in another key. */
export class ValueTooLargeError extends ClientError {
  override readonly code = 'FLOTILLA_VALUE_TOO_LARGE';
  override readonly retry = 'never';
}

/**
 * The cluster rejected an admin request or the client's credentials. `reason` names the cause, and the message says
 * how to remove it.
 */
export class RefusedError extends ClientError {
  override readonly code = 'FLOTILLA_REFUSED';
  override readonly retry = 'never';
  /** A stable code for the cause, such as `unauthenticated` or `upgrade-blocked`. */
  readonly reason: string;
  constructor(message: string, options: ClientErrorOptions = {}) {
    super(message, options);
    this.reason = typeof options.details?.reason === 'string' ? options.details.reason : '';
  }
}

/**
 * The user's roles do not allow the call, or its credential has been revoked. Check the roles with `whoami`, and ask
 * an administrator for access.
 */
export class PermissionDeniedError extends ClientError {
  override readonly code = 'FLOTILLA_PERMISSION_DENIED';
  override readonly retry = 'never';
}

/** The client and a store do not understand each other. Upgrade the older of the two. */
export class ProtocolError extends ClientError {
  override readonly code = 'FLOTILLA_PROTOCOL';
  override readonly retry = 'never';
}

/** The cluster does not support the request yet. Upgrade the stores and finalize the upgrade. */
export class UnsupportedError extends ClientError {
  override readonly code = 'FLOTILLA_UNSUPPORTED';
  override readonly retry = 'never';
}

/**
 * The endpoints belong to another cluster than `clusterId`, or than the one that the client first reached. Correct the
 * endpoints. If the cluster was replaced, connect again. With several IDs, it also reports that more than one cluster is open.
 */
export class ClusterMismatchError extends ClientError {
  override readonly code = 'FLOTILLA_CLUSTER_MISMATCH';
  override readonly retry = 'never';
}

/**
 * The client's cluster is demoted, is a standby, or was replaced by another. Check `outcome` if a write was pending, and
 * connect again to reach the primary.
 */
export class ClusterClosedError extends ClientError {
  override readonly code = 'FLOTILLA_CLUSTER_CLOSED';
  override readonly retry = 'never';
  /** The role that the cluster has reported, or else `replaced`. */
  readonly reason: 'demoted' | 'standby' | 'replaced';
  constructor(message: string, options: ClientErrorOptions = {}) {
    const role = options.details?.reason;
    const reason = role === 'demoted' || role === 'standby' ? role : 'replaced';
    super(message, { ...options, details: { ...options.details, reason } });
    this.reason = reason;
  }
}

/**
 * The reason of a lease's `signal`: the lease has ended, or may have. Stop the work that it protects, and acquire it
 * again if necessary.
 */
export class LeaseLostError extends ClientError {
  override readonly code = 'FLOTILLA_LEASE_LOST';
  override readonly retry = 'never';
}

/**
 * The changes after a watch's cursor are no longer available. Start a new watch without a cursor, then read the keys
 * again.
 */
export class CursorExpiredError extends ClientError {
  override readonly code = 'FLOTILLA_CURSOR_EXPIRED';
  override readonly retry = 'never';
}

/**
 * A snapshot can no longer be read, for example because a store has restarted. Open a new snapshot, and read again from
 * the start.
 */
export class SnapshotLostError extends ClientError {
  override readonly code = 'FLOTILLA_SNAPSHOT_LOST';
  override readonly retry = 'never';
  /** The cause: `replica`, `unreachable`, `memory`, `disk`, `silence`, `age` or `closed`. */
  readonly reason: string;
  constructor(message: string, options: ClientErrorOptions = {}) {
    super(message, options);
    this.reason = typeof options.details?.reason === 'string' ? options.details.reason : '';
  }
}

/**
 * The keys of a mirror exceed its `maxKeys` or `maxBytes`, so it has stopped. Raise the limit, or mirror a longer
 * prefix.
 */
export class MirrorFullError extends ClientError {
  override readonly code = 'FLOTILLA_MIRROR_FULL';
  override readonly retry = 'never';
}

/**
 * The call's `signal` was aborted; `cause` is its reason. Check `outcome`, because a write that was already sent may
 * still be applied.
 */
export class AbortedError extends ClientError {
  override readonly code = 'FLOTILLA_ABORTED';
  override readonly retry = 'never';
}

/** The client or mirror was closed. Check `outcome` if a write was pending, and connect again to continue. */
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
  'cluster-closed': ClusterClosedError,
  'cursor-expired': CursorExpiredError,
  'snapshot-lost': SnapshotLostError,
  aborted: AbortedError,
  closed: ClosedError,
} as const;

/** Converts a core failure to its error class. */
export function errorOf(failure: ClientFailure): FlotillaError {
  const { message, outcome, details, cause } = failure;
  return new classOf[failure.code](message, { outcome, details, cause });
}
