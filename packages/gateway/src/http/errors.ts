import { FlotillaError, type Outcome, UnavailableError } from '@flotilla/client';
import { closureOf } from '../execution/failures.ts';

/** An error that only the HTTP API has. */
export class HttpError extends FlotillaError {
  override readonly code: `FLOTILLA_${string}`;
  override readonly retry: 'never' | 'backoff';
  readonly status: number;

  constructor(
    status: number,
    message: string,
    code: `FLOTILLA_${string}` = 'FLOTILLA_INVALID_ARGUMENT',
    retry: 'never' | 'backoff' = 'never',
  ) {
    super(message);
    this.status = status;
    this.code = code;
    this.retry = retry;
  }
}

export function unauthenticated(): HttpError {
  const message =
    'the token is missing, invalid or revoked: send a valid one as "Authorization: Bearer TOKEN"';
  return new HttpError(401, message, 'FLOTILLA_UNAUTHENTICATED');
}

export function shuttingDown(): FlotillaError {
  return new UnavailableError('this gateway is shutting down: repeat the request at another one');
}

const statusByCode: Readonly<Record<string, number>> = {
  FLOTILLA_INVALID_ARGUMENT: 400,
  FLOTILLA_PERMISSION_DENIED: 403,
  FLOTILLA_CONFLICT: 409,
  FLOTILLA_LEASE_LOST: 409,
  FLOTILLA_NOT_A_NUMBER: 409,
  FLOTILLA_OUT_OF_RANGE: 409,
  FLOTILLA_OVERFLOW: 409,
  FLOTILLA_REQUEST_CANCELLED: 409,
  FLOTILLA_VALUE_TOO_LARGE: 409,
  FLOTILLA_CURSOR_EXPIRED: 410,
  FLOTILLA_REQUEST_ID_REUSED: 422,
  FLOTILLA_OVERLOADED: 429,
  FLOTILLA_UNSUPPORTED: 501,
  FLOTILLA_CLUSTER_MISMATCH: 502,
  FLOTILLA_PROTOCOL: 502,
  FLOTILLA_REFUSED: 502,
};

/** Every status but 500 and 504 promises that the request changed nothing. */
export function statusOf(error: unknown): number {
  if (!(error instanceof FlotillaError)) return 500;
  if (error.outcome === 'unknown') return 504;
  if (error.details.reason === 'transaction-too-large') return 400;
  return error instanceof HttpError ? error.status : (statusByCode[error.code] ?? 503);
}

export function headersOf(error: unknown): Record<string, string> {
  const status = statusOf(error);
  if (status === 401) return { 'www-authenticate': 'Bearer' };
  if (status !== 429 && status !== 503) return {};
  const afterMs = Number((error as FlotillaError).details.retryAfterMs) || 1;
  return { 'retry-after': String(Math.ceil(afterMs / 1000)) };
}

interface ErrorReport {
  readonly code: string;
  readonly message: string;
  readonly retry: string;
  readonly outcome: Outcome;
  readonly [detail: string]: unknown;
}

export function reportOf(error: unknown): ErrorReport {
  if (!(error instanceof FlotillaError)) {
    const message = "internal error (a bug in flotilla): see the gateway's log";
    return { code: 'FLOTILLA_DEFECT', message, retry: 'never', outcome: 'unknown' };
  }
  const { code, message, outcome, details } = error;
  // Final for this gateway's client, but not for the caller.
  const reason = closureOf(error);
  if (reason !== undefined) return { code, message, retry: 'backoff', outcome, reason };
  if (code === 'FLOTILLA_CLUSTER_MISMATCH')
    return {
      code,
      message: `${message}; if the cluster was replaced, update any --cluster-id and restart this gateway`,
      retry: 'backoff',
      outcome,
    };
  const retry = error.retry === 'never' ? 'never' : 'backoff';
  const { key, actual, current } = statusOf(error) === 409 ? details : ({} as typeof details);
  return { code, message, retry, outcome, key, actual, current };
}
