import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { isAbsolute, join } from 'node:path';
import { quote, UsageError } from '@flotilla/base';
import { checkPath } from './path-mistakes.ts';

/** Paths from flags, environment variables and config files. */

/**
 * Expands a leading `~` and resolves a relative path from the caller's directory. `npm run` changes to the
 * root of the checkout, so `tools/bootstrap.mjs` passes the original directory in a variable.
 */
export function expandPath(text: string): string {
  if (/^~(?:$|[/\\])/.test(text)) return join(homedir(), text.slice(1));
  const caller = process.env.FLOTILLA_CALLER_DIRECTORY;
  return caller && text !== '' && !isAbsolute(text) ? join(caller, text) : text;
}

/** Like {@link expandPath}, but refuses a new path with stray quotes, whitespace or a comment. */
export function resolvePath(text: string): string {
  checkPath(text, expandPath);
  return expandPath(text);
}

/** A variable of a shell, Kubernetes, Windows or a template. */
export const VARIABLE: RegExp = /\$\{[^}]*\}|\$\(\w+\)|(?<![^/\\-])\$[A-Z_]\w*|%[A-Z_]\w{2,}%|\{\{.*\}\}/i;

/**
 * Like {@link resolvePath}, for a directory that contains the file `marker` once it holds data. Version 0.1
 * took paths literally. Data that it stored there stays in use, so that an upgraded store does not start empty.
 */
export function resolveDataPath(text: string, marker = 'identity.json'): string {
  const path = expandPath(text);
  if (existsSync(join(text, marker)) && !existsSync(join(path, marker))) return text;
  checkPath(text, expandPath);
  const variable = VARIABLE.exec(text);
  if (
    variable === null ||
    existsSync(expandPath(text.slice(0, variable.index) + variable[0])) ||
    existsSync(path)
  )
    return path;
  throw new UsageError(
    `the variable ${variable[0]} is not expanded: write its value, or ~ for the home directory. To use ${quote(text)} as written, create that directory first`,
  );
}
