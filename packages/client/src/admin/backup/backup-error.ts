import { FlotillaError } from '@flotilla/base';

/**
 * Why a backup cannot be used.
 *
 * - `not-found`: there is no such backup, or it was never completed.
 * - `damaged`: a file is absent or fails a check.
 * - `bad-signature`: a verification key was given, and the backup has no valid signature by it.
 * - `wrong-key`: the backup is encrypted and its key was not given, or a key was given and it is not encrypted.
 * - `newer-format`: a later version of Flotilla wrote the backup.
 * - `unusable-base`: an incremental backup cannot be based on this backup.
 * - `storage`: the backup store failed to read or write.
 */
export type BackupErrorReason =
  'not-found' | 'damaged' | 'bad-signature' | 'wrong-key' | 'newer-format' | 'unusable-base' | 'storage';

/**
 * The files of a backup cannot be read or written. `reason` names the cause. Repair the storage, or use another
 * backup.
 */
export class BackupError extends FlotillaError {
  override readonly code = 'FLOTILLA_BACKUP';
  override readonly retry = 'never';
  /** The cause. */
  readonly reason: BackupErrorReason;
  constructor(reason: BackupErrorReason, message: string, options?: ErrorOptions) {
    super(message, { reason }, options);
    this.reason = reason;
  }
}

export function isNotFound(error: unknown): boolean {
  return error instanceof BackupError && error.reason === 'not-found';
}

/** The fields of the errors of a file system, a socket and S3. */
interface StoreFailure {
  readonly name?: string;
  readonly code?: string;
  readonly $metadata?: { readonly httpStatusCode?: number };
}

const NETWORK_CODES: ReadonlySet<unknown> = new Set([
  'EAI_AGAIN',
  'ECONNABORTED',
  'ECONNREFUSED',
  'ECONNRESET',
  'EHOSTDOWN',
  'EHOSTUNREACH',
  'ENETDOWN',
  'ENETUNREACH',
  'ENOTCONN',
  'ENOTFOUND',
  'EPIPE',
  'ESTALE',
  'ETIMEDOUT',
]);

function failureOf(error: unknown): StoreFailure {
  return (error instanceof BackupError ? error.cause : error) ?? {};
}

/** Whether a file system or S3 refused a call for lack of permission. */
export function isDenied(error: unknown): boolean {
  const { code, $metadata } = failureOf(error);
  return code === 'EACCES' || code === 'EPERM' || $metadata?.httpStatusCode === 403;
}

/** Whether a store did not answer or is overloaded, as opposed to rejecting a call. */
export function isUnreachable(error: unknown): boolean {
  const { name, code, $metadata } = failureOf(error);
  const status = $metadata?.httpStatusCode ?? 0;
  return (
    NETWORK_CODES.has(code) || name === 'TimeoutError' || [408, 429, 500, 502, 503, 504].includes(status)
  );
}

/** Returns the error for the corrupt file `name`. */
export function corruptFile(name: string, problem: string): BackupError {
  return new BackupError(
    'damaged',
    `the backup file ${name} is corrupt: ${problem}. Use another backup or another copy of this one`,
  );
}
