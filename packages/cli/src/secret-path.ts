import { STANDARD_INPUT_PATH } from '@flotilla/server/internal/secret-input';
import { parseSecretPath } from '@flotilla/server/texts';

/** Returns the path of a token, key or certificate; `-` is standard input. */
export function secretPathOf(file: string): string {
  return file === '-' ? STANDARD_INPUT_PATH : parseSecretPath(file);
}
