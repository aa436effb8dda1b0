import { isUtf8 } from 'node:buffer';

/**
 * Splits a table into rows and cells. A CSV library would neither report which cells were quoted, which distinguishes
 * NULL from empty text, nor accept the escaped delimiters of MySQL.
 */

export interface Syntax {
  readonly delimiter: string;
  readonly hasQuotes: boolean;
  /** A backslash makes the next character part of the cell. */
  readonly hasEscapes: boolean;
  /** By default, each of LF, CRLF and CR ends a row. */
  readonly lineEnd?: string | undefined;
  /** Spaces before, and after, a cell are not data. */
  readonly trimsStart?: boolean;
  readonly trimsEnd?: boolean;
}

export interface Cell {
  /** Without the enclosing quotes, but with any backslash escapes. */
  readonly text: string;
  readonly isQuoted: boolean;
}

export interface Row {
  readonly cells: readonly Cell[];
  /** The source, without its line break. */
  readonly raw: string;
  readonly isUtf8: boolean;
  readonly hasLineEnd: boolean;
  /** The offset of the next row. */
  readonly end: number;
}

function lineEndLength(bytes: string, at: number, { lineEnd }: Syntax): number {
  const char = bytes[at];
  if (char !== '\n' && char !== '\r') return 0;
  if (lineEnd !== undefined) return bytes.startsWith(lineEnd, at) ? lineEnd.length : 0;
  return char === '\r' && bytes[at + 1] === '\n' ? 2 : 1;
}

function afterSpaces(bytes: string, start: number): number {
  let at = start;
  while (bytes[at] === ' ') at++;
  return at;
}

/** Returns the offset of the closing quote, or the length. */
function quotedEnd(bytes: string, start: number, { hasEscapes }: Syntax): number {
  for (let at = start; at < bytes.length; at++) {
    const char = bytes[at];
    if (char === '"' && bytes[at + 1] !== '"') return at;
    if (char === '"' || (hasEscapes && char === '\\')) at++;
  }
  return bytes.length;
}

function unquotedEnd(bytes: string, start: number, syntax: Syntax): number {
  for (let at = start; at < bytes.length; at++) {
    const char = bytes[at];
    if (char === syntax.delimiter || lineEndLength(bytes, at, syntax) > 0) return at;
    if (syntax.hasEscapes && char === '\\') at++;
  }
  return bytes.length;
}

function withSingleQuotes(text: string, { hasEscapes }: Syntax): string {
  return hasEscapes ? text.replace(/(\\.)|"(")/gs, '$1$2') : text.replaceAll('""', '"');
}

function decoded(row: Row): Row {
  if (!/[\x80-\xff]/.test(row.raw)) return row;
  const raw = Buffer.from(row.raw, 'latin1');
  const cells = row.cells.map((cell) => ({ ...cell, text: Buffer.from(cell.text, 'latin1').toString() }));
  return { ...row, cells, raw: raw.toString(), isUtf8: isUtf8(raw) };
}

/**
 * Reads the row at `start`. `bytes` has one character for each byte, and `isAll` says that no input follows it.
 * `broken` means that a quoted cell does not end with its quote.
 */
export function rowAt(
  bytes: string,
  start: number,
  syntax: Syntax,
  isAll: boolean,
): Row | 'partial' | 'broken' {
  const cells: Cell[] = [];
  let at = start - 1;
  do {
    const from = syntax.trimsStart ? afterSpaces(bytes, at + 1) : at + 1;
    if (syntax.hasQuotes && bytes[from] === '"') {
      const quote = quotedEnd(bytes, from + 1, syntax);
      if (quote === bytes.length) return isAll ? 'broken' : 'partial';
      cells.push({ text: withSingleQuotes(bytes.slice(from + 1, quote), syntax), isQuoted: true });
      at = syntax.trimsEnd ? afterSpaces(bytes, quote + 1) : quote + 1;
    } else {
      at = unquotedEnd(bytes, from, syntax);
      let end = at;
      if (syntax.trimsEnd) while (end > from && bytes[end - 1] === ' ') end--;
      cells.push({ text: bytes.slice(from, end), isQuoted: false });
    }
  } while (bytes[at] === syntax.delimiter);
  // A final CR may be the first half of CRLF.
  if (!isAll && at + Number(bytes[at] === '\r') >= bytes.length) return 'partial';
  const end = at + lineEndLength(bytes, at, syntax);
  if (end === at && at < bytes.length) return 'broken';
  return decoded({ cells, raw: bytes.slice(start, at), isUtf8: true, hasLineEnd: end > at, end });
}
