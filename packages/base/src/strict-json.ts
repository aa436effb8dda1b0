import { UsageError } from './errors.ts';
import { quote } from './quote.ts';

/** Parses JSON that people and other programs have written. */

const SHOWN_LENGTH_MAX = 40;
const TOKEN = /[{}[\],:"]|[^{}[\],:" \t\r\n]+|$/g;
const LITERAL = /^(true|false|null|-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?)$/;

/**
 * Like `JSON.parse`, but throws a `UsageError` of one line, with the position. Its `details` have the `line`, the `column`
 * and the rest of the message, `why`.
 */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    const { at, why } = syntaxFault(text);
    throw errorAt(text, at, `not JSON: ${why}`);
  }
}

/**
 * Like `parseJson`, but refuses an object that has a field twice, where `JSON.parse` would drop the first. Objects deeper
 * than `depthMax` are not examined; the outermost value has depth 1.
 */
export function parseStrictJson(text: string, depthMax: number = Number.POSITIVE_INFINITY): unknown {
  const value = parseJson(text);
  const repeated = repeatedField(text, depthMax);
  if (repeated === undefined) return value;
  throw errorAt(
    text,
    repeated.at,
    `the field ${quote(repeated.name, SHOWN_LENGTH_MAX)} appears twice: merge the two, or remove one`,
  );
}

/** Returns the first field that its object already has, and its offset. The JSON must be valid. */
export function repeatedField(
  json: string,
  depthMax: number,
): { readonly name: string; readonly at: number } | undefined {
  const open: (Set<string> | undefined)[] = [];
  let start = 0;
  let end = 0;
  for (let at = 0; at < json.length; at++) {
    const char = json[at];
    if (char === '"') {
      start = at;
      end = stringEnd(json, at);
      at = end - 1;
    } else if (char === '{' || char === '[') open.push(undefined);
    else if (char === '}' || char === ']') open.pop();
    else if (char === ':' && open.length <= depthMax) {
      const source = json.slice(start + 1, end - 1);
      const name: string = source.includes('\\') ? JSON.parse(`"${source}"`) : source;
      const names = open.pop() ?? new Set();
      if (names.has(name)) return { name, at: start };
      open.push(names.add(name));
    }
  }
  return undefined;
}

/** Returns the offset after the closing quote, or the length of the text if there is none. */
export function stringEnd(text: string, start: number): number {
  for (let at = text.indexOf('"', start + 1); at >= 0; at = text.indexOf('"', at + 1)) {
    let backslashes = 0;
    while (text[at - 1 - backslashes] === '\\') backslashes++;
    if (backslashes % 2 === 0) return at + 1;
  }
  return text.length;
}

function isString(token: string): boolean {
  try {
    return typeof JSON.parse(token) === 'string';
  } catch {
    return false;
  }
}

const expectations = {
  value: 'a value',
  name: 'a field name in double quotes',
  colon: 'a colon',
  comma: 'a comma or the closing bracket',
  end: 'the end of the text',
} as const;
type Expected = keyof typeof expectations;

/** Locates the error in invalid JSON. The messages of `JSON.parse` often have no position, and can span lines. */
function syntaxFault(text: string): { readonly at: number; readonly why: string } {
  const closers: string[] = [];
  let expected: Expected = 'value';
  let previous = { token: '', at: 0 };
  for (;;) {
    TOKEN.lastIndex = previous.at + previous.token.length;
    const { 0: head, index: at } = TOKEN.exec(text) as RegExpExecArray;
    const token = head === '"' ? text.slice(at, stringEnd(text, at)) : head;
    if (token === '') return { at: previous.at, why: `the text ends before ${expectations[expected]}` };
    if (previous.token === ',' && token === closers.at(-1))
      return { at: previous.at, why: `remove the comma before "${token}"` };
    if (head === '"' && !isString(token))
      return {
        at,
        why: 'this string is not closed, or has a line break, tab or backslash that is not escaped',
      };
    const next = advance(closers, expected, head, previous.token);
    if (next === undefined) return { at, why: unexpected(token, expected) };
    expected = next;
    previous = { token, at };
  }
}

/** Returns what must follow a token, or undefined if the token is misplaced. A quote stands for its string. */
function advance(
  closers: string[],
  expected: Expected,
  token: string,
  previous: string,
): Expected | undefined {
  if (token === closers.at(-1) && (expected === 'comma' || previous === '{' || previous === '[')) {
    closers.pop();
    return closers.length === 0 ? 'end' : 'comma';
  }
  if (expected === 'name' && token === '"') return 'colon';
  if (expected === 'colon' && token === ':') return 'value';
  if (expected === 'comma' && token === ',') return closers.at(-1) === '}' ? 'name' : 'value';
  if (expected !== 'value') return undefined;
  if (token === '"' || LITERAL.test(token)) return closers.length === 0 ? 'end' : 'comma';
  if (token !== '{' && token !== '[') return undefined;
  closers.push(token === '{' ? '}' : ']');
  return token === '{' ? 'name' : 'value';
}

function unexpected(token: string, expected: Expected): string {
  if (/^(\/[/*]|#)/.test(token)) return 'remove the comment';
  if (token.startsWith('```')) return 'remove the Markdown code fence';
  if (/^['‘“„]/.test(token)) return `write strings in straight double quotes, not in ${token[0]}`;
  if (/^\s/.test(token))
    return 'remove the invisible character, such as a no-break space or a byte order mark';
  return `expected ${expectations[expected]}, found ${token.startsWith('"') ? 'a string' : quote(token, SHOWN_LENGTH_MAX)}`;
}

function errorAt(text: string, offset: number, why: string): UsageError {
  let line = 1;
  let start = 0;
  for (let at = text.indexOf('\n'); at >= 0 && at < offset; at = text.indexOf('\n', start)) {
    line++;
    start = at + 1;
  }
  const column = offset - start + 1;
  return new UsageError(`line ${line}, column ${column}: ${why}`, { line, column, why });
}
