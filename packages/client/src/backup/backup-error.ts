import { FlotillaError } from '@flotilla/base';

export type BackupErrorReason =
  /** There is no such backup, or it was never completed. */
  | 'not-found'
  /** A file is absent or fails a check. */
  | 'damaged'
  /** A verification key was given, and the backup has no valid signature by it. */
  | 'bad-signature'
  /** A later version of Flotilla wrote the backup. */
  | 'newer-format'
  /** An incremental backup cannot be based on this backup. */
  | 'unusable-base'
  /** The backup store failed to read or write. */
  | 'storage';

/** The files of a backup cannot be read or written. */
export class BackupError extends FlotillaError {
  override readonly code = 'FLOTILLA_BACKUP';
  override readonly retry = 'never';
  readonly reason: BackupErrorReason;
  constructor(reason: BackupErrorReason, message: string, options?: ErrorOptions) {
    super(message, { reason }, options);
    this.reason = reason;
  }
}

export function isNotFound(error: unknown): boolean {
  return error instanceof BackupError && error.reason === 'not-found';
}

/** `name` is the damaged file. */
export function damaged(name: string, problem: string): BackupError {
  return new BackupError(
    'damaged',
    `the backup file ${name} is damaged: ${problem}. Use another backup or another copy of this one`,
  );
}
