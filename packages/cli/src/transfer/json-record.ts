import { CommandFailure } from '../failure.ts';
import { etcdRecordOf, looksLikeEtcd } from './etcd.ts';
import type { FieldOptions } from './record.ts';
import { type Fields, type LoadRecord, recordOf } from './record.ts';

/**
 * A record in JSON: {"key": text, "value": anything}. A non-string value is stored as its original JSON tokens
 * without whitespace, because a round trip through a JavaScript number would turn 12345678901234567890 into
 * 12345678901234567000.
 */

/** `unknown` is `plain`, except that it rejects a record that may also be from etcd. */
export type Dialect = 'plain' | 'etcd' | 'unknown';

/** Throws {@link CommandFailure} for an invalid record. The caller adds the line number. */
export function parseJsonRecord(text: string, dialect: Dialect, options: FieldOptions): LoadRecord {
  let fields: Fields;
  try {
    fields = JSON.parse(text);
  } catch (error) {
    const mayBeTable = /^[^{[].*[,;\t]/.test(text.trim().slice(0, 1024));
    const advice = mayBeTable ? '. For a table, use --format csv' : '';
    throw new CommandFailure(`not JSON: ${(error as Error).message}${advice}`);
  }
  if (typeof fields !== 'object' || fields === null || Array.isArray(fields)) {
    throw new CommandFailure('not a JSON object: expected {"key": "…", "value": …}');
  }
  if (dialect === 'etcd') return etcdRecordOf(fields, options);
  if (dialect === 'unknown' && looksLikeEtcd(fields)) {
    throw new CommandFailure(
      'this looks like a record from etcdctl, with its key and value in base64: ' +
        'use --format etcd to decode them, or --format json to store them as written',
    );
  }
  return recordOf(fields, options, (name) => jsonTextOf(name, fields, text));
}

function jsonTextOf(name: string, fields: Fields, line: string): string {
  // Fast path for lines that round-trip exactly.
  if (JSON.stringify(fields) === line) return JSON.stringify(fields[name]);
  return memberText(line, name) ?? JSON.stringify(fields[name]);
}

/** Returns the JSON text of a top-level member. `line` must be valid JSON. The last duplicate wins. */
export function memberText(line: string, name: string): string | undefined {
  let depth = 0;
  let at = 0;
  let text: string | undefined;
  /** The member that is being read at depth 1, once its colon was seen. */
  let member: string | undefined;
  let lastString = '';
  let parts: string[] = [];
  while (at < line.length) {
    const character = line[at] as string;
    if (character === ' ' || character === '\t' || character === '\n' || character === '\r') {
      at += 1;
      continue;
    }
    const end = tokenEnd(line, at);
    const token = line.slice(at, end);
    at = end;
    const closes = token === '}' || token === ']';
    if (depth === 1 && (token === ',' || closes)) {
      if (member === name) text = parts.join('');
      member = undefined;
      parts = [];
    } else if (member !== undefined) {
      parts.push(token);
    } else if (depth === 1 && token === ':') {
      member = JSON.parse(lastString) as string;
    } else if (depth === 1) {
      lastString = token;
    }
    if (token === '{' || token === '[') depth += 1;
    if (closes) depth -= 1;
  }
  return text;
}

function tokenEnd(line: string, begin: number): number {
  const first = line[begin] as string;
  if ('{}[],:'.includes(first)) return begin + 1;
  let at = begin + 1;
  if (first === '"') {
    while (line[at] !== '"') at += line[at] === '\\' ? 2 : 1;
    return at + 1;
  }
  while (at < line.length && !'{}[],:" \t\r\n'.includes(line[at] as string)) at += 1;
  return at;
}
