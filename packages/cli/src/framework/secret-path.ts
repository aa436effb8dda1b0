import { UsageError } from '@flotilla/base';
import { STANDARD_INPUT_PATH } from '@flotilla/server/internal/secret-input';
import { parseSecretPath } from '@flotilla/server/texts';

/** The option whose secret is on standard input. */
let inputFlag: string | undefined;

export function namesStandardInput(file: string): boolean {
  return ['-', STANDARD_INPUT_PATH, '/dev/fd/0', '/proc/self/fd/0'].includes(file);
}

/** Throws if standard input carries a secret, which another reader would misuse or quote in an error. */
export function checkStandardInputUnused(): void {
  if (inputFlag !== undefined)
    throw new UsageError(`standard input is already in use for ${inputFlag}: pass one of the two in a file`);
}

/** Returns the path of a token, key or certificate. `-` reserves standard input for this option. */
export function secretPathOf(flag: string, file: string): string {
  const path = namesStandardInput(file) ? STANDARD_INPUT_PATH : parseSecretPath(file);
  if (path !== STANDARD_INPUT_PATH) return path;
  // PEM blocks are labelled, so a certificate and its key can share one input.
  const owner = flag.replace(/^(--tls|--listen)-key$/, '$1-cert');
  if (owner !== inputFlag) checkStandardInputUnused();
  inputFlag = owner;
  return path;
}
