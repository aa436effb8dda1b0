import { fileProblemOf, UsageError } from '@flotilla/base';
import { readTextFile } from '../config/text-file.ts';
import { TokenList } from './tokens.ts';

/** Reads the tokens that have admin rights on this store whatever the users and roles say. They are not reloaded. */
export function readRecoveryTokens(path: string | undefined): TokenList | undefined {
  if (path === undefined) return undefined;
  try {
    return new TokenList(readTextFile(path));
  } catch (cause) {
    const why = fileProblemOf(cause)?.text ?? `${path}: ${(cause as Error).message}`;
    throw new UsageError(`--recovery-token-file: ${why}`, { path }, { cause });
  }
}
