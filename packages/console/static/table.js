import { make, renderIfChanged, setText } from './dom.js';
import { countText, NO_VALUE } from './text.js';

/**
 * @template Row
 * @typedef {object} Column
 * @property {string} name
 * @property {string} class `text` sorts in ascending order first, and `number` in descending order
 * @property {(row: Row) => string | number | undefined} value sorts the rows; a column of empty strings is hidden
 * @property {(row: Row) => readonly (string | Node)[]} [cell] by default, the value
 * @property {(row: Row) => unknown} [inputs] what the cell depends on besides the value
 */

/** A longer table has a filter. */
export const SHORT_ROWS = 10;

/** Sorts s2 before s10. */
export const compareNames = new Intl.Collator('en', { numeric: true }).compare;

/**
 * A table that can be sorted and filtered. It updates single cells, so that a refresh does not interrupt a click.
 * @template {{ id: string, words: readonly string[] }} Row the filter matches the words
 */
export class Table {
  #columns;
  #noun;
  #rowsMax;
  #heads;
  #body = make('tbody');
  #filter = make('input', { class: 'filter' });
  #count = make('span', { class: 'quiet' });
  #more = make('button');
  #footer = make('p', { class: 'toolbar table-footer' }, this.#count, this.#more);
  /** @type {readonly Row[]} */
  #rows = [];
  /** @type {Map<string, HTMLTableRowElement>} */
  #elements = new Map();
  /** @type {{ column: Column<Row>, sign: number } | undefined} */
  #order;
  /** @type {((row: Row) => string) | undefined} */
  #headingOf;
  #isExpanded = false;

  /**
   * @param {HTMLElement} card starts with a toolbar, and has an element of class `scroll` for the table
   * @param {string} noun in the plural
   * @param {readonly Column<Row>[]} columns
   * @param {number} rowsMax shown until the user asks for all
   */
  constructor(card, noun, columns, rowsMax) {
    this.#columns = columns;
    this.#noun = noun;
    this.#rowsMax = rowsMax;
    this.#heads = columns.map((column) => {
      const button = make('button', {}, column.name);
      button.onclick = () => this.#sortBy(column);
      return { column, head: make('th', { class: column.class }, button) };
    });
    const label = `Filter ${noun}`;
    Object.assign(this.#filter, { type: 'search', placeholder: label, ariaLabel: label });
    this.#filter.oninput = () => this.#draw();
    this.#more.onclick = () => {
      this.#isExpanded = !this.#isExpanded;
      this.#draw();
    };
    const heads = make('thead', {}, make('tr', {}, ...this.#heads.map(({ head }) => head)));
    card.firstElementChild?.append(this.#filter);
    const place = card.querySelector('.scroll');
    place?.append(make('table', { class: 'rows' }, heads, this.#body));
    place?.after(this.#footer);
    this.#draw();
  }

  /**
   * @param {readonly Row[]} rows in the default order
   * @param {(row: Row) => string} [headingOf] groups the shown rows, unless they are sorted by a column
   */
  show(rows, headingOf) {
    this.#headingOf = headingOf;
    this.#rows = rows;
    this.#draw();
  }

  /**
   * A second click reverses the order, and a third restores the default.
   * @param {Column<Row>} column
   */
  #sortBy(column) {
    const sign = column.class.includes('number') ? -1 : 1;
    if (this.#order?.column !== column) this.#order = { column, sign };
    else this.#order = this.#order.sign === sign ? { column, sign: -sign } : undefined;
    this.#draw();
  }

  #matching() {
    let rows = [...this.#rows];
    for (const term of this.#filter.value.toLowerCase().match(/\S+/g) ?? []) {
      /** @param {Row} row */
      const isExact = ({ words }) => words.some((word) => word.toLowerCase() === term);
      // The name s1 does not find s10.
      rows = this.#rows.some(isExact)
        ? rows.filter(isExact)
        : rows.filter(({ words }) => words.join(' ').toLowerCase().includes(term));
    }
    if (this.#order === undefined) return rows;
    const { column, sign } = this.#order;
    return rows.sort((one, other) => {
      const [left, right] = [column.value(one), column.value(other)];
      if (left === undefined || right === undefined)
        return Number(left === undefined) - Number(right === undefined);
      return sign * (typeof left === 'number' ? left - Number(right) : compareNames(left, `${right}`));
    });
  }

  #draw() {
    const matching = this.#matching();
    const shown = this.#isExpanded ? matching : matching.slice(0, this.#rowsMax);
    const direction = this.#order?.sign === 1 ? 'ascending' : 'descending';
    for (const { column, head } of this.#heads) {
      head.hidden = this.#rows.every((row) => column.value(row) === '');
      head.ariaSort = column === this.#order?.column ? direction : null;
    }
    this.#elements = new Map(shown.map((row) => [row.id, this.#elementOf(row)]));
    const focus = document.activeElement;
    const headings = shown.map((row) => (this.#order === undefined ? this.#headingOf?.(row) : undefined));
    renderIfChanged(this.#body, [[...this.#elements.keys()], headings], () =>
      [...Map.groupBy(this.#elements.values(), (_, at) => headings[at])].flatMap(([heading, elements]) =>
        heading === undefined ? elements : [this.#headingRow(heading), ...elements],
      ),
    );
    // The focus follows its row to a new position.
    if (focus instanceof HTMLElement && this.#body.contains(focus)) focus.focus({ preventScroll: true });
    this.#filter.hidden = this.#rows.length <= SHORT_ROWS && this.#filter.value === '';
    this.#more.hidden = matching.length <= this.#rowsMax;
    this.#footer.hidden = this.#more.hidden && shown.length === this.#rows.length;
    setText(this.#more, this.#isExpanded ? 'Show fewer' : `Show all ${countText(matching.length)}`);
    setText(this.#count, `${countText(shown.length)} of ${countText(this.#rows.length)} ${this.#noun}`);
  }

  /** @param {string} text */
  #headingRow(text) {
    return make('tr', {}, Object.assign(make('th', {}, text), { colSpan: this.#columns.length }));
  }

  /** @param {Row} row */
  #elementOf(row) {
    const element =
      this.#elements.get(row.id) ??
      make('tr', {}, ...this.#columns.map((column) => make('td', { class: column.class })));
    this.#heads.forEach(({ column: { value, inputs, cell }, head }, at) => {
      const target = /** @type {HTMLElement} */ (element.cells[at]);
      target.hidden = head.hidden;
      renderIfChanged(target, [value(row), inputs?.(row)], () => cell?.(row) ?? [`${value(row)}`]);
    });
    return element;
  }
}

/**
 * @template Row
 * @param {string} name
 * @param {(row: Row) => number | undefined} value undefined if it was not measured
 * @param {(value: number) => string} textOf
 * @param {'' | 'medium' | 'wide'} [width] the narrowest window that shows the column
 * @returns {Column<Row>}
 */
export function numberColumn(name, value, textOf, width = '') {
  /** @param {Row} row */
  const cell = (row) => {
    const figure = value(row);
    return [figure === undefined ? NO_VALUE : textOf(figure)];
  };
  return { name, class: `number ${width}`, value, cell };
}
