import { quote } from '@flotilla/base';
import { type FieldOptions, fold, knownFields } from '../fields.ts';
import { type Chunks, countLineBreaks, ENCODING_ADVICE, malformedInput, peek } from '../source.ts';
import type { Dialect } from './dialects.ts';
import { BORDER, COMMENT } from './layout.ts';
import { COPY_ADVICE, COPY_OF_JSON } from './postgres-json.ts';
import { type Row, rowAt, type Syntax } from './rows.ts';

/** Finds the columns and the delimiter of a table. */

/** How far the header is searched for, below titles and empty rows. */
const HEADER_LINES_MAX = 20;
const HEADER_BYTES_MAX = 65_536;

export interface TableOptions extends FieldOptions {
  /** Names the columns of a table without a header. */
  readonly columns?: readonly string[] | undefined;
  /** Replaces the dialect's text for NULL. */
  readonly nullText?: string | undefined;
  /** Rows are stored whole if the table has no value column. */
  readonly mayLackValue?: boolean;
  /** Says what to do if the key's columns are missing. */
  readonly columnAdvice?: string;
}

interface Header {
  readonly syntax: Syntax;
  /** Field names by column; empty for a column without a name. */
  readonly names: readonly string[];
  /** The names as written. Set if rows are stored whole. */
  readonly labels: readonly string[] | undefined;
}

export interface Table extends Header {
  /** The table has borders. */
  readonly isBoxed: boolean;
  /** The line after the header, and the input from there on. */
  readonly line: number;
  readonly rest: Chunks;
}

/** Spreadsheets and databases agree on quotes only in CSV. A quoted header shows that the writer quotes cells. */
function isQuoted(header: string, delimiter: string): boolean {
  return delimiter === ',' || delimiter === ';' || header.startsWith('"') || header.includes(`${delimiter}"`);
}

/** The syntaxes that a table with this header line may have. */
function syntaxesOf(header: string, dialect: Dialect): Syntax[] {
  const layout = dialect.isExport ? '' : header.replace(/"[^"]*"/g, '""');
  return dialect.delimiters.flatMap((delimiter) => {
    // Spaces around cells are data, unless the header is laid out with them too.
    const trimsStart = delimiter !== '\t' && layout.includes(`${delimiter} `);
    const trimsEnd = trimsStart && layout.includes(` ${delimiter}`);
    const hasQuotes = dialect.hasQuotes ?? isQuoted(header, delimiter);
    const syntax = { delimiter, hasQuotes, hasEscapes: dialect.hasEscapes ?? false, trimsStart, trimsEnd };
    return dialect.lineEnds?.map((lineEnd) => ({ ...syntax, lineEnd })) ?? [syntax];
  });
}

function firstRow(bytes: string, syntax: Syntax): Row | undefined {
  const row = rowAt(bytes, 0, syntax, true);
  // Without its line end, the row has taken the line breaks of another syntax for data.
  return typeof row === 'string' || (syntax.lineEnd !== undefined && !row.hasLineEnd) ? undefined : row;
}

/** Returns undefined unless the cells name the key's columns and, if rows are not stored whole, a value column. */
function headerOf(
  cells: readonly string[],
  syntax: Syntax,
  options: FieldOptions,
  isWhole: boolean,
): Header | undefined {
  const known = [...knownFields(options), ...options.ignoredFields];
  const names = cells.map((cell) => known.find((name) => fold(name) === fold(cell)) ?? cell.trim());
  const has = (name: string): boolean => names.includes(name);
  if (!options.keyFields.every(has) && !has('keyHex')) return undefined;
  if (isWhole)
    return names.length > 1 ? { syntax, names, labels: cells.map((cell) => cell.trim()) } : undefined;
  return has(options.valueField) || has('valueHex') ? { syntax, names, labels: undefined } : undefined;
}

/** A header with a value column is preferred. */
function wholeRowChoices({ isWholeRecord, mayLackValue }: TableOptions): boolean[] {
  return isWholeRecord ? [true] : mayLackValue ? [false, true] : [false];
}

/** Returns the first header among the lines, which have one character for each byte. */
export function headerAmong(
  lines: readonly string[],
  dialect: Dialect,
  options: TableOptions,
): { header: Header; at: number } | undefined {
  for (const isWhole of wholeRowChoices(options)) {
    for (const [at, line] of lines.entries()) {
      for (const syntax of syntaxesOf(line, dialect)) {
        const cells = firstRow(line, syntax)?.cells.map(({ text }) => text) ?? [];
        const header = headerOf(cells, syntax, options, isWhole);
        if (header !== undefined) return { header, at };
      }
    }
  }
  return undefined;
}

function wantedColumns({ keyFields, valueField, isWholeRecord, mayLackValue }: TableOptions): string {
  const value = isWholeRecord || mayLackValue ? 'at least one more' : quote(valueField);
  return `${keyFields.map((name) => quote(name)).join(', ')} and ${value}`;
}

const SELECT =
  'select the columns with --key-field and --value-field. --key-field alone stores each row as JSON';

/** The delimiter is the one that gives the first row a cell for each column. */
function namedHeader(
  head: string,
  columns: readonly string[],
  dialect: Dialect,
  options: TableOptions,
): Header {
  const syntaxes = syntaxesOf('', dialect);
  const syntax =
    syntaxes.find((each) => firstRow(head, each)?.cells.length === columns.length) ??
    (syntaxes.find(({ lineEnd }) => lineEnd !== '\r\n') as Syntax);
  const [header] = wholeRowChoices(options).flatMap(
    (isWhole) => headerOf(columns, syntax, options, isWhole) ?? [],
  );
  if (header !== undefined) return header;
  throw malformedInput(
    `--columns does not name ${wantedColumns(options)}: ${options.columnAdvice ?? SELECT}`,
  );
}

function checkNames({ names, labels }: Header, options: TableOptions): void {
  const known = knownFields(options);
  const isUsed = (name: string): boolean =>
    name !== '' && (known.includes(name) || !options.ignoredFields.includes(name));
  const twice = names.find((name, column) => isUsed(name) && names.indexOf(name) < column);
  if (twice !== undefined) throw malformedInput(`two columns are named ${quote(twice)}: rename one`);
  if (labels?.some((label) => label.includes('\ufffd'))) throw malformedInput(ENCODING_ADVICE);
  if (labels !== undefined && options.defaultValue !== undefined)
    throw malformedInput('--default-value does not apply, because the table has no value column: omit it');
  const named = options.isLifetimeChosen ? [options.ttlField, options.expiresField] : [];
  const missing = named.find((name) => name !== undefined && !names.includes(name));
  if (missing !== undefined)
    throw malformedInput(`no column is named ${quote(missing)}: check --ttl-field and --expires-field`);
}

/** Sorting a file moves its header among the records. */
function checkTitles(lines: readonly string[], { syntax, names }: Header, firstLine: number): void {
  const at = lines.findIndex((line) => {
    const cells = firstRow(line, syntax)?.cells ?? [];
    return (
      cells.length === names.length &&
      cells.filter(({ text }) => text !== '').length > 1 &&
      !COMMENT.test(line)
    );
  });
  if (at !== -1)
    throw malformedInput(
      'this line is above the header, and may be a record: remove it, or move it below the header',
      firstLine + at,
    );
}

/** Returns undefined for empty input. */
export async function findTable(
  chunks: Chunks,
  firstLine: number,
  dialect: Dialect,
  options: TableOptions,
): Promise<Table | undefined> {
  const { head, from } = await peek(
    chunks,
    (bytes) =>
      bytes.length >= HEADER_BYTES_MAX || countLineBreaks(bytes.toString('latin1')) > HEADER_LINES_MAX,
  );
  const start = head.toString('latin1', 0, HEADER_BYTES_MAX);
  if (options.columns !== undefined) {
    const header = namedHeader(start, options.columns, dialect, options);
    checkNames(header, options);
    return { ...header, isBoxed: false, line: firstLine, rest: from(0) };
  }
  const lines = (start.match(/[^\r\n]*(?:\r\n?|\n)|[^\r\n]+$/g) ?? []).slice(
    0,
    dialect.isExport ? 1 : HEADER_LINES_MAX,
  );
  const found = headerAmong(lines, dialect, options);
  if (found === undefined) {
    const title = lines.find((line) => !/^(sep=.\s*|[\s,;|"]*)$/i.test(line) && !BORDER.test(line));
    if (title === undefined && lines.join('').length === head.length) return undefined;
    if (COPY_OF_JSON.test(title?.trim() ?? ''))
      throw malformedInput(`the only column is JSON: ${COPY_ADVICE}`);
    const shown = quote(
      Buffer.from(title ?? '', 'latin1')
        .toString()
        .trim(),
      80,
    );
    const delimiters = dialect.isExport ? `, separated by ${quote(dialect.delimiters[0] as string)}` : '';
    throw malformedInput(
      `no header row names the columns ${wantedColumns(options)}${delimiters}; the table starts with ${shown}. ` +
        `If it has no header, name its columns, like --columns id,name. Otherwise, ${options.columnAdvice ?? SELECT}`,
    );
  }
  const { header, at } = found;
  checkNames(header, options);
  checkTitles(lines.slice(0, at), header, firstLine);
  const rest = from(lines.slice(0, at + 1).join('').length);
  return { ...header, isBoxed: BORDER.test(lines[at - 1] ?? ''), line: firstLine + at + 1, rest };
}
