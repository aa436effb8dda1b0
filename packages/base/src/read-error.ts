import { CorruptionError } from './errors.ts';

/** Whether an error is, or was caused by, an I/O error. Unlike a wrong checksum, that does not show that data is lost. */
export function isReadError(error: unknown): boolean {
  if (error instanceof CorruptionError && error.cause instanceof Error && 'syscall' in error.cause)
    return true;
  return error instanceof Error && (('code' in error && error.code === 'EIO') || isReadError(error.cause));
}

/** For offline work that would delete what it cannot read. */
export const READ_ERROR_ADVICE: string =
  'Check the disk and try again. If the error persists, copy the directory to another disk with a tool that skips ' +
  'unreadable blocks, such as ddrescue, and use the copy';
