/** @import { StoreRow } from './store-rows.js' */
/** @import { Column } from './table.js' */
import { linkTo, make, renderIfChanged, setAttributes, setText } from './dom.js';
import { storeStates } from './store-rows.js';
import { numberColumn, SHORT_ROWS, Table } from './table.js';
import { countText, NO_VALUE, rateText, sentence, sizeText } from './text.js';

/** @param {StoreRow} row */
const urgencyOf = ({ state }) => storeStates.indexOf(state);

/** @type {readonly Column<StoreRow>[]} */
const columns = [
  { name: 'Store', class: 'text name', value: ({ id }) => id, cell: ({ id }) => [linkTo({ store: id }, id)] },
  {
    name: 'State',
    class: 'text',
    value: urgencyOf,
    inputs: ({ finding }) => finding,
    cell: ({ state, finding }) => [
      Object.assign(make('span', { class: 'badge', data: { state } }, state), { title: sentence(finding) }),
    ],
  },
  { name: 'Address', class: 'text wide quiet clipped', value: ({ store }) => store.address },
  {
    name: 'Location',
    class: 'text medium quiet clipped',
    value: ({ store }) => [store.region, store.zone].filter(Boolean).join(' / '),
  },
  numberColumn('Replicas', ({ store }) => store.replicas, countText),
  numberColumn('Leaders', ({ store }) => store.leaders, countText, 'medium'),
  numberColumn('Data', ({ bytes }) => bytes, sizeText, 'medium'),
  {
    name: 'Load',
    class: 'number load',
    value: ({ usage }) => usage?.operations,
    inputs: ({ share }) => share,
    cell: ({ usage, share }) => [
      usage === undefined ? NO_VALUE : rateText(usage.operations),
      make('i', { class: 'meter medium', style: { '--share': share } }),
    ],
  },
  numberColumn(
    'CPU',
    ({ usage }) => usage?.cpu,
    (percent) => `${percent} %`,
  ),
  numberColumn('Memory', ({ usage }) => usage?.memory, sizeText, 'wide'),
  numberColumn('Free disk', ({ usage }) => usage?.free, sizeText, 'medium'),
];

/**
 * Returns the heading for each store's node, unless no stores share a node.
 * @param {readonly StoreRow[]} rows
 * @returns {((row: StoreRow) => string) | undefined}
 */
function nodeHeadings(rows) {
  const nodes = rows.flatMap(({ store }) => store.node || []);
  if (new Set(nodes).size === nodes.length) return undefined;
  return ({ store }) => (store.node ? `Node ${store.node}` : 'Unknown node');
}

/** A card with one row per store. For many stores, it also has one bar for the load of each. */
export class StoreList {
  #counts = make('span', { class: 'quiet' });
  #bars = make('div');
  #caption = make('figcaption', { class: 'quiet' });
  #figure = make('figure', { class: 'store-bars' }, this.#bars, this.#caption);
  #table;

  /**
   * @param {HTMLElement} card
   * @param {number} rowsMax
   */
  constructor(card, rowsMax) {
    const heading = make('div', { class: 'toolbar' }, make('h2', {}, 'Stores ', this.#counts));
    card.append(heading, this.#figure, make('div', { class: 'scroll' }));
    // The table has the same figures and links.
    this.#bars.ariaHidden = 'true';
    this.#table = new Table(card, 'stores', columns, rowsMax);
  }

  /** @param {readonly StoreRow[]} rows */
  show(rows) {
    const sorted = rows.toSorted((one, other) => urgencyOf(one) - urgencyOf(other));
    const counts = [...Map.groupBy(sorted, ({ state }) => state)].map(
      ([state, { length }]) => `${length} ${state}`,
    );
    setText(this.#counts, counts.join(' · '));
    this.#table.show(sorted, nodeHeadings(rows));
    const loads = rows.flatMap(({ usage }) => usage?.operations ?? []);
    const most = Math.max(0, ...loads);
    this.#figure.hidden = rows.length <= SHORT_ROWS || most === 0;
    if (this.#figure.hidden) return;
    const mean = loads.reduce((sum, load) => sum + load, 0) / loads.length;
    const busiest = rows.find(({ usage }) => usage?.operations === most)?.id;
    setText(this.#caption, `Load by store: mean ${rateText(mean)}, highest ${rateText(most)} on ${busiest}`);
    this.#showBars(rows);
  }

  /** @param {readonly StoreRow[]} rows */
  #showBars(rows) {
    const ids = rows.map(({ id }) => id);
    renderIfChanged(this.#bars, ids, () =>
      ids.map((store) => Object.assign(linkTo({ store }), { tabIndex: -1 })),
    );
    rows.forEach(({ id, state, usage, share }, at) => {
      const bar = /** @type {HTMLElement} */ (this.#bars.children[at]);
      setAttributes(bar, { data: { state }, style: { '--share': share } });
      bar.title = `${id}: ${state}${usage === undefined ? '' : `, ${rateText(usage.operations)}`}`;
    });
  }
}
