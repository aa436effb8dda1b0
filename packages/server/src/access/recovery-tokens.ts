import { UsageError } from '@flotilla/base';
import type { LogSink } from '@flotilla/ports';
import { readTextFile } from '../config/text-file.ts';
import { TokenList } from './tokens.ts';

/** Reads the tokens that have admin rights on this store whatever the users and roles say. They are not reloaded. */
export function readRecoveryTokens(path: string | undefined, log: LogSink): TokenList | undefined {
  if (path === undefined) return undefined;
  try {
    const tokens = new TokenList(readTextFile(path));
    log.log('info', 'recovery-token-enabled', { path });
    return tokens;
  } catch (cause) {
    throw new UsageError(`--recovery-token-file ${path}: ${(cause as Error).message}`);
  }
}
