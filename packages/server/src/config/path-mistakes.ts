import { existsSync } from 'node:fs';
import { UsageError } from '@flotilla/base';

/** What a shell would have removed from a path, but `docker run --env-file`, a unit file or a manifest leaves in it. */

const QUOTES = { cause: 'includes quotes', remedy: 'remove them' };
const SPACE = { cause: 'begins or ends with whitespace', remedy: 'remove it' };

/** Each match ends with the name of the file or directory that has the mistake. */
const MISTAKES: readonly { readonly pattern: RegExp; readonly cause: string; readonly remedy: string }[] = [
  {
    pattern: /\r[^/]*/,
    cause: 'contains a carriage return',
    remedy: 'save the file that sets it with LF line endings',
  },
  { pattern: /\n[^/]*/, cause: 'contains a line break', remedy: 'remove it' },
  {
    pattern: /\s(?:;|#(?!\d+(?:\/|$)))[^/]*/,
    cause: 'includes a comment',
    remedy: 'move the comment to its own line',
  },
  { pattern: /^["'“‘][^/]*/, ...QUOTES },
  { pattern: /["'”’]$/, ...QUOTES },
  { pattern: /^\s[^/]*/, ...SPACE },
  { pattern: /\s$/, ...SPACE },
];

/** A quoted URL can hold credentials, and Base64 can be a token. */
function describe(text: string): string {
  return /[@?=]/.test(text) ? 'the path' : `the path ${JSON.stringify(text)}`;
}

/** Refuses a path with such a mistake, unless the affected name exists. `locate` resolves a part of the path. */
export function checkPath(text: string, locate: (text: string) => string): void {
  for (const { pattern, cause, remedy } of MISTAKES) {
    const match = pattern.exec(text);
    if (match === null || existsSync(locate(text.slice(0, match.index) + match[0]))) continue;
    throw new UsageError(`${describe(text)} ${cause}: ${remedy}. To use it as written, create it first`);
  }
}

/** Warns of a mistake in a location that may already hold data, and so stays in use. */
export function warnOfPath(text: string, warn: (message: string) => void): void {
  const mistake = MISTAKES.find(({ pattern }) => pattern.test(text));
  if (mistake !== undefined)
    warn(`${describe(text)} ${mistake.cause}, and is used as written: move its data before you correct it`);
}
