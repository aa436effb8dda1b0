import { type Child, quote } from '@flotilla/base';
import { CommandFailure } from '../../../framework/failure.ts';
import { fold } from '../fields.ts';
import { LINE_BYTES_MAX } from '../line-reader.ts';
import { defaultValueOf, type LoadRecord, recordOf, wholeRecordOf } from '../record.ts';
import {
  type Chunks,
  countLineBreaks,
  ENCODING_ADVICE,
  type Entries,
  type Entry,
  malformedInput,
} from '../source.ts';
import { AmbiguityCheck, verbatimFormat } from './ambiguity.ts';
import { type Dialect, withoutEscapes } from './dialects.ts';
import { findTable, type Table, type TableOptions } from './header.ts';
import { COMMENT, isRule, TableLayout } from './layout.ts';
import { type Cell, type Row, rowAt } from './rows.ts';

/** Reads the rows of a table as records. A cell is text or NULL, and is never converted to a number. */

const BROKEN_QUOTE =
  'a quote that opens a cell is not closed at its end: write a quote inside a cell as "". --format mysql-csv reads \\" as a quote, and --format literal keeps all quotes';
const BROKEN_BOX =
  'this row does not match the header, perhaps because a cell contains | or a line break: export the table with mysql --batch, and load it with --format mysql-batch';
/** `mysql --batch` doubles each backslash, so no cell is `\N`. */
const AMBIGUOUS_NULL =
  "a cell is NULL, which mysql --batch also writes for the text NULL: --null NULL reads it as null, and --null '\\N' as text. If the table has both, export it with mysqldump --tab";
const ROUNDED_NUMBER = /^\d([.,]\d+)?E\+\d\d$/;
/** PostgreSQL's mark for the end of the data. */
const END_MARK = '\\.';

class RowReader {
  readonly #table: Table;
  readonly #dialect: Dialect;
  readonly #options: TableOptions;
  readonly #nullText: string | undefined;
  readonly #ambiguity: AmbiguityCheck | undefined;
  readonly #foldedNames: readonly string[];
  readonly #isIgnored: readonly boolean[];

  constructor(table: Table, dialect: Dialect, options: TableOptions) {
    const { syntax, isBoxed, names } = table;
    this.#table = table;
    this.#dialect = dialect;
    this.#options = options;
    this.#nullText = options.nullText ?? dialect.nullText;
    this.#foldedNames = names.map(fold);
    const ignored = options.ignoredFields.map(fold);
    this.#isIgnored = names.map((name, column) => ignored.includes(fold(name || `column ${column + 1}`)));
    const isDrawn = isBoxed || (syntax.delimiter === '|' && syntax.trimsEnd === true);
    if (dialect.hasQuotes === undefined)
      this.#ambiguity = new AmbiguityCheck(syntax, isDrawn, this.#nullText);
  }

  recordOf(row: Row, cells: readonly Cell[], isFirst: boolean): LoadRecord {
    const { names, labels } = this.#table;
    const options = this.#options;
    if (!row.isUtf8) throw new CommandFailure(`${ENCODING_ADVICE}. Export binary columns in hexadecimal`);
    if (this.#dialect.isExport && !row.hasLineEnd)
      throw new CommandFailure('the last row has no line break, so the export is truncated: make it again');
    if (isFirst || options.columns === undefined) this.#refuseHeader(cells);
    this.#ambiguity?.check(cells.filter(({ text }, column) => this.#matters(text, column, cells)));
    if (this.#ambiguity !== undefined) this.#refuseLayout(row, cells, isFirst);
    this.#checkLength(row, cells);
    if (this.#dialect.hasAmbiguousNull && this.#nullText === undefined) this.#refuseNull(cells);
    const fields: Record<string, string | null> = Object.create(null);
    const members: Child[] = [];
    for (const [column, cell] of cells.entries()) {
      if (!names[column] && cell.text === '') continue;
      const name = names[column] || `column ${column + 1}`;
      fields[name] = this.#valueOf(cell);
      if (labels !== undefined && !this.#isIgnored[column])
        members.push({ name: labels[column] || name, text: JSON.stringify(fields[name]) });
    }
    const sourceOf = (name: string): string => JSON.stringify(fields[name]);
    if (labels !== undefined) return wholeRecordOf(fields, members, options, sourceOf);
    const value = 'valueHex' in fields && !(options.valueField in fields) ? 'valueHex' : options.valueField;
    if (fields[value] === null && (value === 'valueHex' || !fields.valueHex)) {
      delete fields.valueHex;
      fields[options.valueField] = defaultValueOf(options, 'the value is NULL');
    }
    return recordOf(fields, options, sourceOf);
  }

  /** A quote or a backslash in an ignored column still decides where the row ends. */
  #matters(text: string, column: number, cells: readonly Cell[]): boolean {
    if (this.#isIgnored[column]) return /^"|\\$/.test(text);
    return text !== '' || this.#storesEmpty(column, cells);
  }

  /** In the other columns, such as a TTL, empty text and NULL both mean that the field is absent. */
  #storesEmpty(column: number, cells: readonly Cell[]): boolean {
    const { names, labels } = this.#table;
    const { keyFields, valueField } = this.#options;
    const name = names[column];
    if (!name) return false;
    if (labels !== undefined || (keyFields.length > 1 && keyFields.includes(name))) return true;
    const valueNames = [valueField, 'valueHex'];
    const isFilled = (cell: Cell | undefined): boolean =>
      cell !== undefined && (cell.isQuoted || cell.text !== '');
    return valueNames.includes(name) && !valueNames.some((each) => isFilled(cells[names.indexOf(each)]));
  }

  #valueOf({ text, isQuoted }: Cell): string | null {
    if (!isQuoted && text === this.#nullText) return null;
    return this.#dialect.hasEscapes ? withoutEscapes(text) : text;
  }

  #refuseNull(cells: readonly Cell[]): void {
    if (cells.some(({ text }, column) => text === 'NULL' && !this.#isIgnored[column]))
      throw new CommandFailure(AMBIGUOUS_NULL);
  }

  /** In concatenated files, the quotes of a cell remain after a byte order mark. */
  #refuseHeader(cells: readonly Cell[]): void {
    const matches = (name: string, column: number): boolean =>
      fold(cells[column]?.text.replace(/^\ufeff"(.*)"$/, '$1') ?? '') === name;
    if (!this.#foldedNames.every(matches)) return;
    throw new CommandFailure(
      this.#options.columns === undefined
        ? 'this row repeats the header: remove it, or load each file separately. If it is a record, remove the header and use --columns'
        : 'this row is a header: omit --columns',
    );
  }

  /** Refuses a row that people or spreadsheets may have written with another meaning. */
  #refuseLayout(row: Row, cells: readonly Cell[], isFirst: boolean): void {
    const { names, syntax } = this.#table;
    const format = verbatimFormat(syntax);
    if (COMMENT.test(row.raw) || (isFirst && syntax.delimiter === '|' && isRule(row)))
      throw new CommandFailure(
        `this row may be a comment or a rule: remove it, or use ${format} to store it`,
      );
    if (this.#options.keyFields.some((name) => ROUNDED_NUMBER.test(cells[names.indexOf(name)]?.text ?? '')))
      throw new CommandFailure(
        `the key may be a number that a spreadsheet has rounded, like 1.2E+11: save the column as text, or use ${format} to store the key as written`,
      );
  }

  #checkLength({ raw }: Row, cells: readonly Cell[]): void {
    const { names, labels, syntax, isBoxed } = this.#table;
    const { keyFields, valueField } = this.#options;
    if (isBoxed && cells.length !== names.length) throw new CommandFailure(BROKEN_BOX);
    const hasTextFrom = (column: number): boolean => cells.slice(column).some(({ text }) => text !== '');
    // A bar within a cell moves the last cell beyond the right border.
    if (syntax.delimiter === '|' && names[0] === '' && names.at(-1) === '' && hasTextFrom(names.length - 1))
      throw new CommandFailure(
        'this row has more cells than the header: in Markdown, write a bar within a cell as \\|',
      );
    if (cells.length === names.length) return;
    const counts = `the table has ${names.length} columns and this row has ${cells.length}`;
    if (this.#dialect.isExport) throw new CommandFailure(`${counts}: check --format and the columns`);
    // Spreadsheets omit empty cells at the end of a row.
    const isRequired = (name: string): boolean =>
      labels === undefined ? name === valueField || keyFields.includes(name) : name !== '';
    const isShort = names.slice(cells.length).some(isRequired);
    if (!isShort && !hasTextFrom(names.length)) return;
    const advice = `${isShort ? 'separate cells with' : 'quote cells that contain'} ${quote(syntax.delimiter)}`;
    const escapes =
      syntax.hasQuotes && raw.includes('\\') ? '. For the escapes of MySQL, use --format mysql-csv' : '';
    throw new CommandFailure(`${counts}: ${advice}${escapes}`);
  }
}

export async function* readTable(
  chunks: Chunks,
  firstLine: number,
  dialect: Dialect,
  options: TableOptions,
): Entries {
  const table = await findTable(chunks, firstLine, dialect, options);
  if (table === undefined) return;
  const { syntax } = table;
  const reader = new RowReader(table, dialect, options);
  const layout = dialect.isExport ? undefined : new TableLayout(syntax.delimiter);
  let nextLine = table.line;
  let count = 0;
  /** The input from the first unread row on, with one character for each byte. */
  let pending = '';

  function* entriesOf(chunk?: Uint8Array): Generator<Entry> {
    if (chunk !== undefined)
      pending += Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length).toString('latin1');
    let at = 0;
    while (at < pending.length) {
      const row = rowAt(pending, at, syntax, chunk === undefined);
      if (row === 'partial') break;
      if (row === 'broken') throw malformedInput(BROKEN_QUOTE, nextLine);
      const line = nextLine;
      at = row.end;
      nextLine += syntax.lineEnd === undefined ? 1 + countLineBreaks(row.raw) : row.raw.split('\n').length;
      const cells = layout === undefined ? row.cells : layout.cellsOf(row);
      if (cells === undefined || row.raw === '' || row.raw === END_MARK) continue;
      const isFirst = count++ === 0;
      yield { line, nextLine, parse: () => reader.recordOf(row, cells, isFirst) };
    }
    pending = pending.slice(at);
    if (pending.length > LINE_BYTES_MAX)
      throw malformedInput(
        `a row is longer than ${LINE_BYTES_MAX} bytes: check for an unclosed quote`,
        nextLine,
      );
  }
  for await (const chunk of table.rest) yield entriesOf(chunk);
  yield entriesOf();
}
