/** @import { ClusterView, LoadColumn, Traffic } from '@flotilla/wire' */
/** @import { History } from './history.js' */
import { byId, make, renderIfChanged, setText } from './dom.js';
import { columnAt, pointedMs, shareOf, startOf } from './history.js';
import { latencyText, NO_VALUE, rateText, timeText } from './text.js';

/** Line charts of throughput, latency and errors. Their legends show the latest values, or those under the pointer. */

/**
 * @typedef {Exclude<keyof Traffic, 'cpu'>} Figure
 * @typedef {object} Chart
 * @property {string} title
 * @property {string} subtitle
 * @property {(value: number) => string} format
 * @property {readonly (readonly [Figure, string])[]} series each figure and its label
 */

const SVG = 'http://www.w3.org/2000/svg';

/** @type {Readonly<Record<string, Chart>>} */
const charts = {
  throughput: {
    title: 'Throughput',
    subtitle: 'operations',
    format: rateText,
    series: [
      ['reads', 'reads'],
      ['writes', 'writes'],
      ['operations', 'reads and writes'],
    ],
  },
  latency: {
    title: 'Latency',
    subtitle: 'p99 of the slowest store',
    format: latencyText,
    series: [
      ['readMs', 'reads'],
      ['writeMs', 'writes'],
    ],
  },
  errors: {
    title: 'Errors',
    subtitle: 'rejected write batches',
    format: rateText,
    series: [
      ['notLeader', 'not leader'],
      ['overloaded', 'overloaded'],
      ['expired', 'expired'],
    ],
  },
};

/** @type {History | undefined} */
let shown;
/**
 * The time under the pointer.
 * @type {number | undefined}
 */
let pointerMs;

const cards = Object.entries(charts).map(([id, chart]) => makeCard(id, chart));

/**
 * @param {History} history
 * @param {ClusterView} view
 */
export function showCharts(history, { status, counters = [] }) {
  shown = history;
  draw();
  const reporting = new Set(counters.map(({ storeId }) => storeId));
  const older = status.stores.filter(({ storeId, up }) => up && !reporting.has(storeId));
  const names = older.map(({ storeId }) => storeId).join(', ');
  byId('older').hidden = older.length === 0;
  setText(byId('older'), `Stores of an older version report no errors, key counts, CPU or memory: ${names}.`);
}

/**
 * @param {string} id
 * @param {Chart} chart
 */
function makeCard(id, chart) {
  const { title, subtitle } = chart;
  const plot = document.createElementNS(SVG, 'svg');
  plot.setAttribute('class', 'plot');
  plot.setAttribute('viewBox', '0 0 100 100');
  plot.setAttribute('preserveAspectRatio', 'none');
  plot.role = 'img';
  plot.ariaLabel = `${title} over time`;
  plot.addEventListener('pointermove', ({ clientX }) => {
    pointerMs = shown && pointedMs(shown, plot, clientX);
    draw();
  });
  plot.addEventListener('pointerleave', () => {
    pointerMs = undefined;
    draw();
  });
  const [top, begin, end] = [make('span'), make('span'), make('span')];
  const legend = make('p', { class: 'legend' });
  const card = make(
    'section',
    { class: 'card' },
    make('h2', {}, title, ' ', make('span', { class: 'quiet' }, subtitle)),
    make('p', { class: 'axis quiet' }, top),
    plot,
    make('p', { class: 'axis quiet' }, begin, end),
    legend,
  );
  card.id = id;
  byId('charts').append(card);
  return { chart, plot, top, begin, end, legend };
}

function draw() {
  const history = shown;
  if (history === undefined) return;
  const { columns, nowMs, spanMs } = history;
  const selected = columnAt(history, pointerMs ?? nowMs);
  for (const { chart, plot, top, begin, end, legend } of cards) {
    const values = chart.series.flatMap(([figure]) => columns.map((column) => figureOf(column, figure) ?? 0));
    const max = axisMax(Math.max(...values));
    setText(top, chart.format(max));
    setText(begin, timeText(nowMs - spanMs));
    setText(end, timeText(nowMs));
    const lines = chart.series.map(([figure], at) => {
      const path = document.createElementNS(SVG, 'path');
      path.setAttribute('class', `series-${at}`);
      path.setAttribute('d', lineOf(history, figure, max));
      return path;
    });
    if (pointerMs !== undefined) lines.push(cursorAt(100 * shareOf(history, pointerMs)));
    plot.replaceChildren(...lines);
    showLegend(legend, chart, selected);
  }
}

/** @param {number} x */
function cursorAt(x) {
  const path = document.createElementNS(SVG, 'path');
  path.setAttribute('class', 'pointer');
  path.setAttribute('d', `M${x} 0V100`);
  return path;
}

/**
 * @param {HTMLElement} legend
 * @param {Chart} chart
 * @param {LoadColumn | undefined} column
 */
function showLegend(legend, { series, format }, column) {
  // Throughput is known either as reads and writes or as their sum.
  const isSum = figureOf(column, 'operations') !== null;
  const omitted = isSum ? ['reads', 'writes'] : ['operations'];
  const entries = series.flatMap(([figure, label], at) => {
    const value = figureOf(column, figure);
    return omitted.includes(figure) ? [] : [{ at, label, text: value === null ? NO_VALUE : format(value) }];
  });
  renderIfChanged(legend, entries, () =>
    entries.map(({ at, label, text }) =>
      make('span', {}, make('i', { class: `sample series-${at}` }), `${label} `, make('b', {}, text)),
    ),
  );
}

/**
 * @param {LoadColumn | undefined} column
 * @param {Figure} figure
 */
function figureOf(column, figure) {
  return column?.traffic?.[figure] ?? null;
}

/**
 * Rounds up to 1, 2.5 or 5 times a power of ten, and to at least 1.
 * @param {number} value
 */
function axisMax(value) {
  if (value <= 1) return 1;
  const power = 10 ** Math.floor(Math.log10(value));
  return power * ([1, 2.5, 5].find((step) => step * power >= value) ?? 10);
}

/**
 * Returns SVG path data, with a break wherever the figure was not measured.
 * @param {History} history
 * @param {Figure} figure
 * @param {number} max
 */
function lineOf(history, figure, max) {
  const { columns } = history;
  const steps = columns.map((column, at) => {
    const value = figureOf(column, figure);
    if (value === null) return '';
    const point = `${(100 * shareOf(history, column.atMs)).toFixed(2)} ${(100 - (100 * value) / max).toFixed(2)}`;
    const previous = columns[at - 1];
    const continues = figureOf(previous, figure) !== null && previous?.atMs === startOf(columns, at);
    // The empty segment makes a single value visible as a dot.
    return continues ? `L${point}` : `M${point}h0`;
  });
  return steps.join('');
}
