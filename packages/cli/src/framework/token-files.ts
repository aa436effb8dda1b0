import { randomBytes } from 'node:crypto';
import { closeSync, fsyncSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { usingFile } from '@flotilla/base';
import { parseTokens, readTextFile } from '@flotilla/server/texts';
import { CommandFailure, failureOf } from './failure.ts';

/** Tokens are passed in files or pipes, because arguments end up in shell histories and logs. */

export function readTokens(path: string): readonly string[] {
  const text = readTextFile(path);
  try {
    return parseTokens(text);
  } catch (error) {
    throw new CommandFailure(`${path}: ${(error as Error).message}`);
  }
}

export function generateToken(): string {
  return randomBytes(32).toString('hex');
}

/** Fails if the file exists. */
export function createTokenFile(path: string): string {
  const token = generateToken();
  const fd = openSync(path, 'wx', 0o600);
  try {
    usingFile(path, () => {
      writeFileSync(fd, `${token}\n`);
      fsyncSync(fd);
    });
  } catch (error) {
    // An empty file would make the next attempt fail.
    rmSync(path);
    throw error;
  } finally {
    closeSync(fd);
  }
  return token;
}

/** Saves a new token before `grant` registers it, and removes the file only if the grant certainly failed. */
export async function withNewToken<T>(path: string, grant: (token: string) => Promise<T>): Promise<T> {
  const token = createTokenFile(path);
  try {
    return await grant(token);
  } catch (error) {
    if (failureOf(error).report.outcome === 'not-applied') rmSync(path);
    throw error;
  }
}
