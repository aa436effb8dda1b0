import { FlotillaError, fileProblemOf } from '@flotilla/base';

class FileError extends FlotillaError {
  override readonly code = 'FLOTILLA_FILE';
  override readonly retry = 'never';
}

/** Gives an error of the file system a code and a remedy. Returns other errors unchanged. */
export function withFileRemedy(cause: unknown): unknown {
  const problem = cause instanceof FlotillaError ? undefined : fileProblemOf(cause);
  return problem === undefined ? cause : new FileError(problem.text, {}, { cause });
}
