import { type Options, Parser } from 'csv-parse';
import { parse } from 'csv-parse/sync';
import { CommandFailure } from '../failure.ts';
import { LINE_BYTES_MAX } from './line-reader.ts';
import { type FieldOptions, knownFields, type LoadRecord, quoted, recordOf } from './record.ts';
import {
  type Chunks,
  countLineBreaks,
  ENCODING_ADVICE,
  type Entries,
  type Entry,
  malformedInput,
  peek,
} from './source.ts';

/** Reads CSV and TSV. The header row determines the delimiter. Cells are never converted. */

const DELIMITERS = [',', '\t', ';', '|'];
/** How far the header is searched for, below titles and empty rows. */
const HEADER_LINES_MAX = 20;
const HEADER_BYTES_MAX = 65_536;

const BROKEN_QUOTE = 'a quote that opens a cell is not closed at its end: write a quote inside a cell as ""';

interface Header {
  readonly syntax: Options;
  /** Field names by column; empty for a column without a name. */
  readonly names: readonly string[];
}

/** Header names match whatever their case and word separators. */
function fold(name: string): string {
  return name.toLowerCase().replace(/[\s_-]/g, '');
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

/** Returns undefined unless the line names a key column and a value column. */
export function headerOf(line: string, options: FieldOptions): Header | undefined {
  const layout = line.replace(/"[^"]*"/g, '""');
  for (const delimiter of DELIMITERS) {
    // Spaces around cells are data, unless the header is laid out with them too.
    const ltrim = delimiter !== '\t' && layout.includes(`${delimiter} `);
    const rtrim = ltrim && layout.includes(` ${delimiter}`);
    const syntax = { delimiter, ltrim, rtrim, record_delimiter: ['\r\n', '\n', '\r'] };
    const names = namesOf(cellsOf(line, { ...syntax, relax_quotes: true }) ?? [], options);
    const has = (...wanted: string[]): boolean => wanted.some((name) => names.includes(name));
    if (has(options.keyField, 'keyHex') && has(options.valueField, 'valueHex')) return { syntax, names };
  }
  return undefined;
}

/** Returns the first lines, each with its line break, as one character per byte. */
function firstLines(head: Buffer): string[] {
  const lines = head.toString('latin1', 0, HEADER_BYTES_MAX).match(/[^\r\n]*(?:\r\n?|\n)|[^\r\n]+$/g) ?? [];
  return lines.slice(0, HEADER_LINES_MAX);
}

/** Returns the header, its line and the input from that line on. Returns undefined for empty input. */
async function findHeader(
  chunks: Chunks,
  firstLine: number,
  options: FieldOptions,
): Promise<{ header: Header; line: number; rest: Chunks } | undefined> {
  const { head, from } = await peek(
    chunks,
    (bytes) =>
      bytes.length >= HEADER_BYTES_MAX || countLineBreaks(bytes.toString('latin1')) >= HEADER_LINES_MAX,
  );
  let offset = 0;
  let title: string | undefined;
  for (const [at, bytes] of firstLines(head).entries()) {
    const text = Buffer.from(bytes, 'latin1').toString();
    const header = headerOf(text, options);
    const line = firstLine + at;
    if (header !== undefined) {
      if (title !== undefined) options.warn(`the text above the header in line ${line} is ignored`);
      const known = knownFields(options);
      const twice = header.names.find(
        (name, column) => known.includes(name) && header.names.indexOf(name) < column,
      );
      if (twice !== undefined) throw malformedInput(`two columns are named "${twice}": rename one`, line);
      return { header, line, rest: from(offset) };
    }
    if (!/^(sep=.|[\s,;|"]*)$/i.test(text.trim())) title ??= text.trim();
    offset += bytes.length;
  }
  if (title === undefined && offset === head.length && firstLines(head).length < HEADER_LINES_MAX)
    return undefined;
  throw malformedInput(
    `no header row names the columns "${options.keyField}" and "${options.valueField}"; the table starts with ` +
      `${quoted(title ?? '')}. Add a header row, or select the columns with --key-field and --value-field`,
  );
}

function rowRecord(cells: readonly string[], { names, syntax }: Header, options: FieldOptions): LoadRecord {
  if (cells.some((cell) => cell.includes('\ufffd'))) {
    throw new CommandFailure(`${ENCODING_ADVICE}. If the text contains U+FFFD, use JSON`);
  }
  const isRequired = (name: string): boolean => name === options.keyField || name === options.valueField;
  const isShort = names.slice(cells.length).some(isRequired);
  if (isShort || cells.slice(names.length).some((cell) => cell !== '')) {
    const advice = `${isShort ? 'separate cells with' : 'quote cells that contain'} ${quoted(syntax.delimiter)}`;
    throw new CommandFailure(
      `the header has ${names.length} columns and this row has ${cells.length}: ${advice}`,
    );
  }
  const fields: Record<string, string> = Object.create(null);
  for (const [column, cell] of cells.entries()) {
    const name = names[column] || `column ${column + 1}`;
    if (cell !== '' || isRequired(name) || name === 'valueHex') fields[name] = cell;
  }
  return recordOf(fields, options, (name) => fields[name] as string);
}

interface Row {
  readonly record: string[];
  readonly raw: string;
}

export async function* readCsv(chunks: Chunks, firstLine: number, options: FieldOptions): Entries {
  const found = await findHeader(chunks, firstLine, options);
  if (found === undefined) return;
  const { header, line: headerLine, rest } = found;
  const rows: Row[] = [];
  const parser = new Parser({
    ...header.syntax,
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
    for (const { record: cells, raw } of rows.splice(0)) {
      const line = nextLine;
      nextLine += 1 + countLineBreaks(cells.join(' '));
      // Under the relaxed rules, a stray quote would merge the following rows into this one.
      if (nextLine > line + 1 && cellsOf(raw, header.syntax) === undefined)
        throw malformedInput(BROKEN_QUOTE, line);
      if (line === headerLine || cells.every((cell) => cell.trim() === '')) continue;
      if (isHeader(cells, header)) options.warn('rows that repeat the header are ignored');
      else yield { line, nextLine, parse: () => rowRecord(cells, header, options) };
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

/** Concatenated files repeat their header. After a byte order mark, the parser keeps the quotes of a cell. */
function isHeader(cells: readonly string[], { names }: Header): boolean {
  const unquoted = (cell = ''): string => cell.replace(/^\ufeff"(.*)"$/, '$1');
  return names.every((name, column) => fold(unquoted(cells[column])) === fold(name));
}
