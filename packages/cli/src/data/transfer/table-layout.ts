/** Lines of a table that are not records: the rules and footers of Markdown and SQL shells, and comments. */

const RULE_CELL = /^\s*(:?[-=+]+:?)?\s*$/;
const CERTAIN_RULE = /---|===|^\s*\|/;
const FOOTER = /^(\(\d+ rows?( affected)?\)|\d+ rows? in set\b.*|\\\.|```)$/;
/** The line above the header of a table that `mysql` or `sqlite3 -table` has drawn. */
export const BORDER: RegExp = /^\+(-+\+)+\s*$/;
const COMMENT = /^\s*(#|\/\/|--\s)/;

export class TableLayout {
  readonly #hasBars: boolean;
  readonly #warn: (message: string) => void;
  #isFirstRow = true;
  #isMarkdown = false;

  constructor(delimiter: unknown, warn: (message: string) => void) {
    this.#hasBars = delimiter === '|';
    this.#warn = warn;
  }

  /** Takes each row below the header, with its source. Returns its cells, or undefined if it is not a record. */
  cellsOf(cells: readonly string[], raw: string): readonly string[] | undefined {
    const isFirstRow = this.#isFirstRow;
    this.#isFirstRow = false;
    // A line without a delimiter cannot be a record.
    const isAlone = cells.length === 1;
    if ((isFirstRow || isAlone) && this.#isRule(cells, raw)) {
      this.#isMarkdown ||= this.#hasBars && !isAlone;
      if (!this.#hasBars || !CERTAIN_RULE.test(raw))
        this.#warn('a line of dashes is ignored: if it is a record, quote its key');
      return undefined;
    }
    if (isAlone && FOOTER.test(raw.trim())) return undefined;
    if (COMMENT.test(raw)) {
      if (isAlone) {
        this.#warn('comment lines are ignored');
        return undefined;
      }
      this.#warn(
        'rows that start with #, // or -- are loaded as records: remove comments, or quote the first cell',
      );
    }
    if (!this.#isMarkdown || !raw.includes('\\|')) return cells;
    return raw.split(/(?<!\\)\|/).map((cell) => cell.trim().replaceAll('\\|', '|'));
  }

  #isRule(cells: readonly string[], raw: string): boolean {
    return (
      !raw.includes('"') &&
      (this.#hasBars || /---|===/.test(raw)) &&
      cells.every((cell) => RULE_CELL.test(cell))
    );
  }
}
