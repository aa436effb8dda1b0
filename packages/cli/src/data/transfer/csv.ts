import type { Child } from '@flotilla/base';
import { type Options, Parser } from 'csv-parse';
import { parse } from 'csv-parse/sync';
import { CommandFailure } from '../../framework/failure.ts';
import { mayBeEscaped, unescapeCell } from './backslash-escapes.ts';
import { LINE_BYTES_MAX } from './line-reader.ts';
import {
  type FieldOptions,
  fold,
  knownFields,
  type LoadRecord,
  quoted,
  recordOf,
  wholeRecordOf,
} from './record.ts';
import {
  type Chunks,
  countLineBreaks,
  ENCODING_ADVICE,
  type Entries,
  type Entry,
  malformedInput,
  peek,
} from './source.ts';
import { BORDER, TableLayout } from './table-layout.ts';
import { guessCells, hasQuotesAsData } from './tsv-quotes.ts';

/** Reads CSV and TSV. The header row determines the delimiter. Cells are never converted. */

const DELIMITERS = [',', '\t', ';', '|'];
/** How far the header is searched for, below titles and empty rows. */
const HEADER_LINES_MAX = 20;
const HEADER_BYTES_MAX = 65_536;

const BROKEN_QUOTE =
  'a quote that opens a cell is not closed at its end: write a quote inside a cell as "", or use --quotes literal';

const MAY_BE_ESCAPED =
  'backslashes are stored as written: --escapes backslash decodes \\N, \\n and \\\\ as PostgreSQL and MySQL write them, and --escapes literal confirms this';

const BROKEN_BOX =
  'this row does not match the header, perhaps because a cell contains | or a line break: export the table with mysql --batch, and load it with --escapes backslash';

export interface TableOptions extends FieldOptions {
  /** By default `csv`, except that it is detected in TSV. */
  readonly quotes?: 'csv' | 'literal' | undefined;
  /** By default `literal`, with a warning about cells that may have escapes. */
  readonly escapes?: 'backslash' | 'literal' | undefined;
  /** Rows are stored whole if the table has no value column. */
  readonly mayLackValue?: boolean;
}

interface Header {
  readonly syntax: Options;
  /** Field names by column; empty for a column without a name. */
  readonly names: readonly string[];
  /** The names as written. Set if rows are stored whole. */
  readonly labels: readonly string[] | undefined;
}

function namesOf(cells: readonly string[], options: FieldOptions): string[] {
  const known = [...knownFields(options), ...options.ignoredFields];
  return cells.map((cell) => known.find((name) => fold(name) === fold(cell)) ?? cell.trim());
}

function cellsOf(text: string, syntax: Options): string[] | undefined {
  try {
    return parse(text, syntax)[0];
  } catch {
    return undefined;
  }
}

/** Returns undefined unless the line names a key column and, if rows are not stored whole, a value column. */
function headerOf(line: string, options: FieldOptions, isWhole: boolean): Header | undefined {
  const layout = line.replace(/"[^"]*"/g, '""');
  for (const delimiter of DELIMITERS) {
    // Spaces around cells are data, unless the header is laid out with them too.
    const ltrim = delimiter !== '\t' && layout.includes(`${delimiter} `);
    const rtrim = ltrim && layout.includes(` ${delimiter}`);
    const syntax = { delimiter, ltrim, rtrim, record_delimiter: ['\r\n', '\n', '\r'] };
    const cells = cellsOf(line, { ...syntax, relax_quotes: true }) ?? [];
    const names = namesOf(cells, options);
    const has = (...wanted: string[]): boolean => wanted.some((name) => names.includes(name));
    if (!has(options.keyField, 'keyHex')) continue;
    if (isWhole && names.length > 1) return { syntax, names, labels: cells.map((cell) => cell.trim()) };
    if (!isWhole && has(options.valueField, 'valueHex')) return { syntax, names, labels: undefined };
  }
  return undefined;
}

/** Returns the first header among the lines. One with a value column is preferred. */
export function headerAmong(
  lines: readonly string[],
  options: TableOptions,
): { header: Header; at: number } | undefined {
  for (const isWhole of options.isWholeRecord ? [true] : options.mayLackValue ? [false, true] : [false]) {
    for (const [at, line] of lines.entries()) {
      const header = headerOf(line, options, isWhole);
      if (header !== undefined) return { header, at };
    }
  }
  return undefined;
}

/** Returns the first lines, each with its line break, as one character per byte. */
function firstLines(head: Buffer): string[] {
  const lines = head.toString('latin1', 0, HEADER_BYTES_MAX).match(/[^\r\n]*(?:\r\n?|\n)|[^\r\n]+$/g) ?? [];
  return lines.slice(0, HEADER_LINES_MAX);
}

interface Table {
  readonly header: Header;
  /** The table is drawn with borders, so its cells are never quoted. */
  readonly isBoxed: boolean;
  /** The line of the header. */
  readonly line: number;
  /** The first lines, and the input, from the header on. */
  readonly sample: readonly string[];
  readonly rest: Chunks;
}

/** Returns undefined for empty input. */
async function findTable(
  chunks: Chunks,
  firstLine: number,
  options: TableOptions,
): Promise<Table | undefined> {
  const { head, from } = await peek(
    chunks,
    (bytes) =>
      bytes.length >= HEADER_BYTES_MAX || countLineBreaks(bytes.toString('latin1')) >= HEADER_LINES_MAX,
  );
  const lines = firstLines(head);
  const texts = lines.map((bytes) => Buffer.from(bytes, 'latin1').toString());
  const found = headerAmong(texts, options);
  const above = texts.slice(0, found?.at).map((text) => text.trim());
  const title = above.find((text) => !/^(sep=.|[\s,;|"]*)$/i.test(text) && !BORDER.test(text));
  const offset = lines.slice(0, found?.at).join('').length;
  if (found === undefined) {
    if (title === undefined && offset === head.length && lines.length < HEADER_LINES_MAX) return undefined;
    const wanted =
      options.isWholeRecord || options.mayLackValue
        ? `"${options.keyField}" and at least one more`
        : `"${options.keyField}" and "${options.valueField}"`;
    throw malformedInput(
      `no header row names the columns ${wanted}; the table starts with ${quoted(title ?? '')}. Add a header ` +
        'row, or select the columns with --key-field and --value-field. --key-field alone stores each row as JSON',
    );
  }
  const { header, at } = found;
  const line = firstLine + at;
  if (title !== undefined) options.warn(`the text above the header in line ${line} is ignored`);
  const known = knownFields(options);
  const isUsed = (name: string): boolean =>
    header.labels === undefined ? known.includes(name) : name !== '' && !options.ignoredFields.includes(name);
  const twice = header.names.find((name, column) => isUsed(name) && header.names.indexOf(name) < column);
  if (twice !== undefined) throw malformedInput(`two columns are named "${twice}": rename one`, line);
  const isBoxed = BORDER.test(above.at(-1) ?? '');
  return { header, isBoxed, line, sample: texts.slice(at), rest: from(offset) };
}

/** Returns null for SQL's NULL. */
function cellValue(cell: string, { header, isBoxed }: Table, { escapes, warn }: TableOptions): string | null {
  if (escapes === 'backslash') return unescapeCell(cell);
  if (escapes === undefined && mayBeEscaped(cell, header.syntax.delimiter === '\t')) warn(MAY_BE_ESCAPED);
  if (isBoxed && cell === 'NULL') warn('NULL cannot be told from text in this table, and is read as text');
  return cell;
}

function rowRecord(cells: readonly string[], table: Table, options: TableOptions): LoadRecord {
  const { names, labels, syntax } = table.header;
  if (table.isBoxed && cells.length !== names.length) throw new CommandFailure(BROKEN_BOX);
  if (cells.some((cell) => cell.includes('\ufffd'))) {
    throw new CommandFailure(`${ENCODING_ADVICE}. If the text contains U+FFFD, use JSON`);
  }
  // A bar within a cell moves the last cell beyond the right border.
  if (
    syntax.delimiter === '|' &&
    names[0] === '' &&
    names.at(-1) === '' &&
    cells.slice(names.length - 1).some((cell) => cell !== '')
  )
    throw new CommandFailure(
      'this row has more cells than the header: in Markdown, write a bar within a cell as \\|',
    );
  const isRequired = (name: string): boolean =>
    labels === undefined ? name === options.keyField || name === options.valueField : name !== '';
  const isEscaped = options.escapes === 'backslash';
  // Spreadsheets omit empty cells at the end of a row, but databases do not.
  const isShort = names.slice(cells.length).some((name) => (isEscaped ? name !== '' : isRequired(name)));
  if (isShort || cells.slice(names.length).some((cell) => cell !== '')) {
    const advice = isEscaped
      ? 'write a tab inside a cell as \\t, and a line break as \\n'
      : `${isShort ? 'separate cells with' : 'quote cells that contain'} ${quoted(syntax.delimiter)}`;
    throw new CommandFailure(
      `the header has ${names.length} columns and this row has ${cells.length}: ${advice}`,
    );
  }
  const fields: Record<string, string | null> = Object.create(null);
  const members: Child[] = [];
  for (const [column, cell] of cells.entries()) {
    const name = names[column] || `column ${column + 1}`;
    if (cell === '' && !isRequired(names[column] ?? '') && name !== 'valueHex') continue;
    fields[name] = cellValue(cell, table, options);
    if (labels !== undefined && !options.ignoredFields.includes(name))
      members.push({ name: labels[column] || name, text: JSON.stringify(fields[name]) });
  }
  if (/^\d([.,]\d+)?E\+\d\d$/.test(fields[options.keyField] ?? ''))
    options.warn('keys like 1.2E+11 are stored as written; a spreadsheet may have rounded them');
  const sourceOf = (name: string): string => JSON.stringify(fields[name]);
  return labels === undefined
    ? recordOf(fields, options, sourceOf)
    : wholeRecordOf(fields, members, options, sourceOf);
}

interface Row {
  readonly record: string[];
  readonly raw: string;
}

export async function* readCsv(chunks: Chunks, firstLine: number, options: TableOptions): Entries {
  const table = await findTable(chunks, firstLine, options);
  if (table !== undefined) yield* readRows(table, options);
}

async function* readRows(table: Table, options: TableOptions): Entries {
  const { header, isBoxed, line: headerLine, sample, rest } = table;
  // A quoted header shows that the writer quotes cells.
  const isQuoted = /(^|\t)"/.test(sample[0] as string);
  const quotes =
    options.quotes ?? (!isQuoted && (isBoxed || options.escapes === 'backslash') ? 'literal' : undefined);
  const isGuess = quotes === undefined && header.syntax.delimiter === '\t' && !isQuoted;
  const quotesAreData = isGuess && hasQuotesAsData(sample.join(''));
  const layout = new TableLayout(header.syntax.delimiter, options.warn);
  const rows: Row[] = [];
  const parser = new Parser({
    ...header.syntax,
    quote: quotes !== 'literal',
    raw: true,
    // Accepts quotes inside unquoted cells, such as JSON values in TSV.
    relax_quotes: true,
    relax_column_count: true,
    on_record: (row) => void rows.push(row as unknown as Row),
  });
  // Errors also reach the callbacks of `write` and `end`.
  parser.on('error', () => {});
  let nextLine = headerLine;
  let rowBytes = 0;

  const parse = (chunk?: Uint8Array): Promise<unknown> =>
    new Promise((resolve) => {
      if (chunk === undefined) parser.end(resolve as () => void);
      else parser.write(chunk, resolve);
    });

  function* entriesOf(error: unknown, chunk?: Uint8Array): Generator<Entry> {
    rowBytes = rows.length > 0 ? 0 : rowBytes + (chunk?.length ?? 0);
    for (const row of rows.splice(0)) {
      const { record, raw } = row;
      const line = nextLine;
      nextLine += 1 + countLineBreaks(record.join(' '));
      // Under the relaxed rules, a stray quote would merge the following rows into this one.
      if (nextLine > line + 1 && cellsOf(raw, header.syntax) === undefined)
        throw malformedInput(BROKEN_QUOTE, line);
      if (line === headerLine || record.every((cell) => cell.trim() === '')) continue;
      const cells = layout.cellsOf(isGuess ? guessCells(row, quotesAreData, options.warn) : record, raw);
      if (cells === undefined) continue;
      if (isHeader(record, header)) options.warn('rows that repeat the header are ignored');
      else yield { line, nextLine, parse: () => rowRecord(cells, table, options) };
    }
    if (error) throw malformedInput(BROKEN_QUOTE, nextLine);
    if (rowBytes > LINE_BYTES_MAX) {
      throw malformedInput(
        `a row is longer than ${LINE_BYTES_MAX} bytes: check for an unclosed quote`,
        nextLine,
      );
    }
  }
  for await (const chunk of rest) yield entriesOf(await parse(chunk), chunk);
  yield entriesOf(await parse());
}

/**
 * Whether a row repeats the header, as in concatenated files. After a byte order mark, the parser keeps the quotes
 * of a cell.
 */
function isHeader(cells: readonly string[], { names }: Header): boolean {
  const unquoted = (cell = ''): string => cell.replace(/^\ufeff"(.*)"$/, '$1');
  return names.every((name, column) => fold(unquoted(cells[column])) === fold(name));
}
