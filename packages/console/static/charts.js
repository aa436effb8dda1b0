/** @import { LoadColumn, Traffic } from '@flotilla/wire' */
/** @import { History } from './history.js' */
import { roundMax, showTimeAxis } from './axis.js';
import { make, renderIfChanged, setText } from './dom.js';
import { columnAt, pointedMs, shareOf, startOf } from './history.js';
import { latencyText, NO_VALUE, rateText, shortRateText, sizeText, timeText } from './text.js';

/** Line charts. Their legends show the latest values, or those at the cursor, which the pointer or the arrow keys move. */

/**
 * @typedef {keyof Traffic} Figure
 * @typedef {object} Chart
 * @property {string} title
 * @property {string} subtitle
 * @property {(value: number) => string} format
 * @property {(value: number) => string} [axisFormat] default: `format`
 * @property {(value: number) => number} [axisMax] default: `roundMax`
 * @property {readonly (readonly [Figure, string])[]} series each figure and its label
 */

const SVG = 'http://www.w3.org/2000/svg';
/** Key presses that move the cursor across a chart. */
const CURSOR_STEPS = 60;

/** @satisfies {Readonly<Record<string, Chart>>} */
const charts = {
  throughput: {
    title: 'Throughput',
    subtitle: 'operations',
    format: rateText,
    axisFormat: shortRateText,
    series: [
      ['reads', 'reads'],
      ['writes', 'writes'],
      ['operations', 'reads and writes'],
    ],
  },
  latency: {
    title: 'Latency',
    subtitle: 'highest p99',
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
    axisFormat: shortRateText,
    series: [
      ['notLeader', 'not leader'],
      ['overloaded', 'overloaded'],
      ['expired', 'expired'],
    ],
  },
  cpu: {
    title: 'CPU',
    subtitle: '100 % is one core',
    format: (percent) => `${percent} %`,
    series: [['cpu', 'all threads']],
  },
  memory: {
    title: 'Memory',
    subtitle: 'of the process',
    format: sizeText,
    axisMax: (bytes) => 2 ** Math.ceil(Math.log2(Math.max(2 ** 20, bytes))),
    series: [['memoryBytes', 'resident']],
  },
};

/** Charts that share a history and a cursor. */
export class Charts {
  /** @type {History | undefined} */
  #history;
  /** @type {number | undefined} */
  #cursorMs;
  #cards;

  /**
   * @param {HTMLElement} container
   * @param {readonly (keyof typeof charts)[]} names
   */
  constructor(container, names) {
    this.#cards = names.map((name) => this.#addCard(container, name));
  }

  /** @param {History} history */
  show(history) {
    this.#history = history;
    const { columns, nowMs } = history;
    const cursorMs = this.#cursorMs;
    const selected = columnAt(history, cursorMs ?? nowMs);
    // The axes depend on the widths of the cards that remain.
    for (const { card, chart } of this.#cards)
      card.hidden = chart.series.every(([figure]) =>
        columns.every((column) => figureOf(column, figure) === null),
      );
    for (const { chart, plot, values, times, cursorTime, legend } of this.#cards) {
      const { series, format, axisFormat = format, axisMax = roundMax } = chart;
      const all = series.flatMap(([figure]) => columns.map((column) => figureOf(column, figure) ?? 0));
      const max = axisMax(Math.max(0, ...all));
      renderIfChanged(values, max, () =>
        [max, max / 2, 0].map((value) => make('span', {}, axisFormat(value))),
      );
      showTimeAxis(times, history);
      plot.replaceChildren(
        pathOf('grid', 'M0 0H100M0 50H100M0 100H100'),
        ...series.map(([figure], at) => pathOf(`series-${at}`, lineOf(history, figure, max))),
      );
      if (cursorMs !== undefined)
        plot.append(pathOf('pointer', `M${100 * shareOf(history, cursorMs)} 0V100`));
      setText(cursorTime, cursorMs === undefined ? '' : timeText(cursorMs));
      showLegend(legend, chart, selected);
    }
  }

  /** @param {(history: History) => number | undefined} timeOf */
  #moveCursor(timeOf) {
    const history = this.#history;
    if (history === undefined) return;
    const atMs = timeOf(history);
    this.#cursorMs = atMs && Math.max(history.nowMs - history.spanMs, Math.min(history.nowMs, atMs));
    this.show(history);
  }

  /**
   * @param {HTMLElement} container
   * @param {keyof typeof charts} name
   */
  #addCard(container, name) {
    /** @type {Chart} */
    const chart = charts[name];
    const plot = document.createElementNS(SVG, 'svg');
    plot.setAttribute('class', 'plot');
    plot.setAttribute('viewBox', '0 0 100 100');
    plot.setAttribute('preserveAspectRatio', 'none');
    plot.role = 'img';
    plot.ariaLabel = `${chart.title} over time`;
    plot.tabIndex = 0;
    plot.onpointermove = ({ clientX }) => this.#moveCursor((history) => pointedMs(history, plot, clientX));
    plot.onpointerleave = () => this.#moveCursor(() => undefined);
    plot.onblur = () => this.#moveCursor(() => undefined);
    plot.onkeydown = ({ key }) => {
      const steps = { ArrowLeft: -1, ArrowRight: 1 }[key];
      if (steps === undefined) return;
      this.#moveCursor(({ nowMs, spanMs }) => (this.#cursorMs ?? nowMs) + (steps * spanMs) / CURSOR_STEPS);
    };
    const values = make('p', { class: 'values' });
    const times = make('p', { class: 'axis' });
    const cursorTime = make('span', { class: 'quiet cursor-time' });
    const legend = make('p', { class: 'legend' });
    const card = make(
      'section',
      { class: 'card', data: { chart: name } },
      make('h2', {}, chart.title, ' ', make('span', { class: 'quiet' }, chart.subtitle), cursorTime),
      make('div', { class: 'with-axes' }, values, plot, times),
      legend,
    );
    container.append(card);
    return { card, chart, plot, values, times, cursorTime, legend };
  }
}

/**
 * @param {string} className
 * @param {string} data
 */
function pathOf(className, data) {
  const path = document.createElementNS(SVG, 'path');
  path.setAttribute('class', className);
  path.setAttribute('d', data);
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
  if (figure === 'cpu') return column?.traffic?.cpu[0]?.percent ?? null;
  return column?.traffic?.[figure] ?? null;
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
