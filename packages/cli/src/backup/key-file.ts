import { readFileSync } from 'node:fs';
import { usingFile } from '@flotilla/base';
import { parseSecretPath } from '@flotilla/server/texts';
import { parseOption } from '../globals.ts';

/** Returns the contents of the file that `--sign-key` or `--verify-key` names, if the flag is present. */
export function readKeyFile(flag: string, path: unknown): Uint8Array | undefined {
  if (path === undefined) return undefined;
  const file = parseOption(flag, () => parseSecretPath(String(path)));
  return usingFile(file, () => readFileSync(file));
}
