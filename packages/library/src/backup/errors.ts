import { FlotillaError, fileProblemOf } from '@flotilla/base';
import { ViewUnavailableError } from '@flotilla/ports';

export class FileError extends FlotillaError {
  override readonly code = 'FLOTILLA_FILE';
  override readonly retry = 'never';
}

/** Gives an error of the file system a code and a remedy. Returns other errors unchanged. */
export function withFileRemedy(cause: unknown): unknown {
  if (cause instanceof ViewUnavailableError) {
    const advice = 'check the disk of dataDir and its free space, and write backups to another volume';
    return new FileError(`the backup could not read the state to its end: ${advice}`, {}, { cause });
  }
  const problem = cause instanceof FlotillaError ? undefined : fileProblemOf(cause);
  return problem === undefined ? cause : new FileError(problem.text, {}, { cause });
}
