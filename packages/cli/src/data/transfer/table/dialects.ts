import { quote } from '@flotilla/base';
import { CommandFailure } from '../../../framework/failure.ts';

/** How each program writes a table. */

export interface Dialect {
  readonly delimiters: readonly string[];
  /** Undefined if the program is unknown. A cell that programs write with different meanings is then refused. */
  readonly hasQuotes: boolean | undefined;
  readonly hasEscapes?: true;
  /** The unquoted cell that stands for NULL. */
  readonly nullText?: string;
  /** NULL and the text `NULL` are written alike, so such a cell needs `--null`. */
  readonly hasAmbiguousNull?: true;
  /** Every line after the optional header is a complete row. */
  readonly isExport?: true;
  /** The possible ends of a row, of which a file uses one. MySQL writes the others as data. */
  readonly lineEnds?: readonly string[];
}

const ANY = [',', '\t', ';', '|'];
const unknown: Dialect = { delimiters: ANY, hasQuotes: undefined };
const text = { delimiters: ['\t'], hasQuotes: false, hasEscapes: true, isExport: true } as const;
const csv = { delimiters: [',', ';', '|'], hasQuotes: true, isExport: true } as const;
const mysql = { hasEscapes: true, lineEnds: ['\r\n', '\n'] } as const;

export type TableFormat =
  | 'csv'
  | 'tsv'
  | 'spreadsheet'
  | 'literal'
  | 'postgres-text'
  | 'postgres-csv'
  | 'mysql-outfile'
  | 'mysql-csv'
  | 'mysql-batch';

export const dialects: Readonly<Record<TableFormat, Dialect>> = {
  csv: unknown,
  tsv: unknown,
  spreadsheet: { delimiters: ANY, hasQuotes: true },
  literal: { delimiters: ANY, hasQuotes: false },
  'postgres-text': { ...text, nullText: '\\N' },
  'postgres-csv': { ...csv, nullText: '' },
  'mysql-outfile': { ...text, ...mysql, nullText: '\\N' },
  'mysql-csv': { ...csv, ...mysql, nullText: '\\N' },
  'mysql-batch': { ...text, ...mysql, hasAmbiguousNull: true },
};

export function isTableFormat(format: string): format is TableFormat {
  return Object.hasOwn(dialects, format);
}

const LETTERS: Readonly<Record<string, string>> = {
  0: '\0',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
};
/** The characters that stand for themselves after a backslash. */
const ESCAPED = /[\\"\t\r\n,;|]/;

/** Decodes the backslash escapes that PostgreSQL and MySQL write. */
export function withoutEscapes(cell: string): string {
  return cell.replace(/\\(.?)/gs, (sequence, char: string) => {
    const meant = ESCAPED.test(char) ? char : LETTERS[char];
    if (meant !== undefined) return meant;
    throw new CommandFailure(
      `${quote(sequence)} is not an escape that this format has: check which program wrote the file, and --format`,
    );
  });
}
