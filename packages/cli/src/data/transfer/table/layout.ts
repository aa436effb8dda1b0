import type { Cell, Row } from './rows.ts';

/** Lines of a table that are not records: empty rows, comments, and the rules and footers of Markdown and SQL shells. */

const RULE_CELL = /^\s*(:?[-=+]+:?)?\s*$/;
/** Fewer dashes may be data. */
const CERTAIN_RULE = /---|===|^\s*\|/;
const FOOTER = /^(\(\d+ rows?( affected)?\)|\d+ rows? in set\b.*|```)$/;
/** The line above the header of a table that `mysql` or `sqlite3 -table` has drawn. */
export const BORDER: RegExp = /^\+(-+\+)+\s*$/;
export const COMMENT: RegExp = /^\s*(#|\/\/|--\s)/;

export function isRule({ cells }: Row): boolean {
  return cells.every(({ text, isQuoted }) => !isQuoted && RULE_CELL.test(text));
}

export class TableLayout {
  readonly #hasBars: boolean;
  #isFirstRow = true;
  #isMarkdown = false;

  constructor(delimiter: string) {
    this.#hasBars = delimiter === '|';
  }

  /** Takes each row below the header. Returns its cells, or undefined if it is not a record. */
  cellsOf(row: Row): readonly Cell[] | undefined {
    const { cells, raw } = row;
    if (cells.every(({ text }) => text.trim() === '')) return undefined;
    const isFirstRow = this.#isFirstRow;
    this.#isFirstRow = false;
    // A line without a delimiter cannot be a record.
    const isAlone = cells.length === 1;
    if ((isFirstRow || isAlone) && CERTAIN_RULE.test(raw) && isRule(row)) {
      this.#isMarkdown ||= this.#hasBars && !isAlone;
      return undefined;
    }
    if (isAlone && (FOOTER.test(raw.trim()) || COMMENT.test(raw))) return undefined;
    if (!this.#isMarkdown || !raw.includes('\\|')) return cells;
    return raw
      .split(/(?<!\\)\|/)
      .map((cell) => ({ text: cell.trim().replaceAll('\\|', '|'), isQuoted: false }));
  }
}
