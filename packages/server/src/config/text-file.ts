import { decodeTextFile } from '@flotilla/base';
import { readSecretBytes } from './secret-input.ts';

/** Reads a file of tokens or PEM blocks, which may have a byte order mark. */
export function readTextFile(path: string): string {
  return decodeTextFile(readSecretBytes(path));
}
