import { escapeControls } from '@flotilla/base';
import type { ValueIssue } from '../errors.ts';
import type { SchemaResult } from './schema.ts';
import { partAt } from './tree.ts';

/** Turns the findings of a schema into the issues and the message of an error. */

const ISSUES_SHOWN_MAX = 5;
const SHOWN_LENGTH_MAX = 300;
/** Shorter texts occur in a message by chance. Validators and parsers quote at least the start of a longer one. */
const QUOTED_LENGTH_MIN = 4;
const QUOTED_START = 8;
const INEXACT = 'a number cannot hold this integer exactly, so it is a JSON.rawJSON';

export function issuesOf(found: NonNullable<SchemaResult<unknown>['issues']>, json: unknown): ValueIssue[] {
  // The lists of some validators are subclasses of Array, which `map` would keep.
  return Array.from(found, ({ message, path: steps = [] }) => {
    const path = Array.from(steps, (step) => (typeof step === 'object' ? step.key : step));
    return { path, message: JSON.isRawJSON(partAt(json, path)) ? INEXACT : message };
  });
}

function isQuoted(json: unknown, message: string): boolean {
  // A stored value can be too deep for recursion.
  const parts = [json];
  for (const part of parts) {
    if (typeof part === 'object' && part !== null) for (const each of Object.values(part)) parts.push(each);
    if (typeof part !== 'string' && typeof part !== 'number') continue;
    const start = String(part).slice(0, QUOTED_START);
    const spellings = [start, JSON.stringify(start).slice(1, -1)];
    if (start.length >= QUOTED_LENGTH_MIN && spellings.some((each) => message.includes(each))) return true;
  }
  return false;
}

/** Omits the reasons that quote `json`, because messages reach logs. */
export function describeIssues(issues: readonly ValueIssue[], json: unknown): string {
  const texts = issues.slice(0, ISSUES_SHOWN_MAX).map(({ path, message }) => {
    const why = isQuoted(partAt(json, path), message) ? "see the error's issues" : message;
    const text = path.length === 0 ? why : `${path.map(String).join('.')}: ${why}`;
    return escapeControls(text.length > SHOWN_LENGTH_MAX ? `${text.slice(0, SHOWN_LENGTH_MAX)}…` : text);
  });
  if (issues.length > texts.length) texts.push(`and ${issues.length - texts.length} more`);
  return texts.join('; ');
}
