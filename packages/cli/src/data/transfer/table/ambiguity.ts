import { CommandFailure } from '../../../framework/failure.ts';
import type { Cell, Syntax } from './rows.ts';

/** Refuses the cells whose meaning depends on the program that wrote the table, if that program is unknown. */

const TAB_EXPORTS = '--format postgres-text, mysql-outfile or mysql-batch';
/** The escapes that databases write between tabs, and those that MySQL writes in CSV. */
const TAB_ESCAPES = /\\([\\0bfnrtv]|$)/g;
const CSV_ESCAPES = /\\[\\0\r\n]/g;

/** The format that reads a table with this syntax, and takes every cell as it is written. */
export function verbatimFormat({ hasQuotes }: Syntax): string {
  return hasQuotes ? '--format spreadsheet' : '--format literal';
}

export class AmbiguityCheck {
  readonly #syntax: Syntax;
  readonly #isDrawn: boolean;
  readonly #nullText: string | undefined;

  constructor(syntax: Syntax, isDrawn: boolean, nullText: string | undefined) {
    this.#syntax = syntax;
    this.#isDrawn = isDrawn;
    this.#nullText = nullText;
  }

  check(cells: readonly Cell[]): void {
    for (const cell of cells) {
      const doubt = this.#quoteDoubt(cell) ?? this.#escapeDoubt(cell) ?? this.#nullDoubt(cell);
      if (doubt !== undefined) throw new CommandFailure(doubt);
    }
  }

  #quoteDoubt({ text }: Cell): string | undefined {
    if (this.#syntax.hasQuotes || this.#isDrawn || !text.startsWith('"')) return undefined;
    return `a cell starts with a quote: --format spreadsheet removes the quotes around cells, and --format literal keeps them. For the export of a database, use ${TAB_EXPORTS}`;
  }

  #escapeDoubt({ text }: Cell): string | undefined {
    if (this.#isDrawn || !text.includes('\\') || text === this.#nullText) return undefined;
    const hasTabs = this.#syntax.delimiter === '\t';
    if (text !== '\\N' && text.replace(hasTabs ? TAB_ESCAPES : CSV_ESCAPES, '').includes('\\'))
      return undefined;
    return `a cell may have backslash escapes: ${hasTabs ? TAB_EXPORTS : '--format mysql-csv'} decodes them, and ${verbatimFormat(this.#syntax)} stores them as written`;
  }

  #nullDoubt({ text, isQuoted }: Cell): string | undefined {
    if (this.#nullText !== undefined || isQuoted) return undefined;
    const { delimiter, hasQuotes } = this.#syntax;
    if (text === 'NULL')
      return `a cell is NULL: --null NULL reads it as null, and ${verbatimFormat(this.#syntax)} as text`;
    if (text !== '') return undefined;
    const option = hasQuotes && delimiter !== '\t' ? "--format postgres-csv or --null ''" : "--null ''";
    return `a cell is empty, as PostgreSQL writes NULL: ${option} reads it as null, and ${verbatimFormat(this.#syntax)} as empty text`;
  }
}
