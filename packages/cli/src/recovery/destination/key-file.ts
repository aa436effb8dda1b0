import { readSecretBytes } from '@flotilla/server/internal/secret-input';
import { parseOption } from '../../framework/globals.ts';
import { secretPathOf } from '../../framework/secret-path.ts';

/** Returns the contents of the file that `--sign-key` or `--verify-key` names, if the flag is present. */
export function readKeyFile(flag: string, path: string | undefined): Uint8Array | undefined {
  if (path === undefined) return undefined;
  const file = parseOption(flag, () => secretPathOf(flag, path));
  return readSecretBytes(file);
}
