/** @import { ClusterEvent, ClusterView, LoadColumn } from '@flotilla/wire' */
import { byId, make, renderIfChanged } from './dom.js';
import { heatRamp } from './palette.js';
import { rateText, timeText } from './text.js';

/** The load heat map and the event timeline, on a shared time axis. */

const COLUMN_MS = 5_000;
const MINUTE_MS = 60_000;
/** The axis grows with the available history, up to the store's retention. */
const spans = [1, 2, 5, 10].map((minutes) => minutes * MINUTE_MS);
const SPAN_MS_MAX = 10 * MINUTE_MS;
const LISTED_MAX = 100;

const canvas = /** @type {HTMLCanvasElement} */ (byId('heat'));
const cursor = byId('cursor');
const dark = matchMedia('(prefers-color-scheme: dark)');
let ramp = heatRamp(dark.matches);

/** @type {LoadColumn[]} */
let columns = [];
/** @type {ClusterEvent[]} */
let events = [];
let nowMs = 0;
let spanMs = SPAN_MS_MAX;

/**
 * @param {ClusterView} view
 * @param {boolean} isFirst whether the view replaces the history
 */
export function showTime(view, isFirst) {
  nowMs = view.atMs;
  columns = [...(isFirst ? [] : columns), ...view.loads].filter(({ atMs }) => atMs > nowMs - SPAN_MS_MAX);
  spanMs = spans.find((span) => span > nowMs - (columns[0]?.atMs ?? nowMs)) ?? SPAN_MS_MAX;
  events = [...(isFirst ? [] : events), ...view.events]
    .sort((one, other) => one.atMs - other.atMs)
    .slice(-LISTED_MAX);
  draw();
  showAxis();
  showEvents();
}

/** Draws one pixel per column and band. CSS scales the canvas. */
function draw() {
  const bands = columns.reduce((sum, { bands }) => Math.max(sum, bands.length), 1);
  const width = spanMs / COLUMN_MS;
  const most = columns.reduce((top, column) => Math.max(top, ...column.bands), 0);
  canvas.width = width;
  canvas.height = bands;
  const image = new ImageData(width, bands);
  for (const { atMs, bands: loads } of columns) {
    const x = width - 1 - Math.floor((nowMs - atMs) / COLUMN_MS);
    loads.forEach((load, y) => {
      // A square-root scale keeps light load visible next to heavy load.
      const step = most === 0 ? 0 : Math.round(255 * Math.sqrt(load / most));
      const at = 4 * (y * width + x);
      image.data.set(ramp.subarray(3 * step, 3 * step + 3), at);
      image.data[at + 3] = 255;
    });
  }
  canvas.getContext('2d')?.putImageData(image, 0, 0);
  byId('load-scale').textContent =
    most === 0 ? 'no load yet' : `shards from top to bottom, up to ${rateText(most)}`;
}

/** @param {number} atMs */
function shareOf(atMs) {
  return 100 * (1 - (nowMs - atMs) / spanMs);
}

/** @param {number} ms */
function agoText(ms) {
  return ms < MINUTE_MS ? `${ms / 1_000} s ago` : `${ms / MINUTE_MS} min ago`;
}

function showAxis() {
  const [begin, middle] = byId('axis').children;
  if (begin) begin.textContent = agoText(spanMs);
  if (middle) middle.textContent = agoText(spanMs / 2);
  const seen = events.filter(({ atMs }) => atMs > nowMs - spanMs);
  byId('lanes').replaceChildren(
    ...seen.map(({ atMs, kind, what }) => {
      const mark = make('i', { class: kind, style: { left: `${shareOf(atMs)}%` } });
      mark.title = `${timeText(atMs)} ${what}`;
      return mark;
    }),
  );
}

function showEvents() {
  renderIfChanged(byId('events'), events, () =>
    events.length === 0
      ? [make('li', { class: 'empty' }, 'Elections, moves and config changes appear here.')]
      : events.toReversed().map(({ atMs, kind, what }) => {
          const time = make('time', {}, timeText(atMs));
          time.dateTime = new Date(atMs).toISOString();
          return make('li', {}, time, make('i', { class: kind }), what);
        }),
  );
}

dark.addEventListener('change', () => {
  ramp = heatRamp(dark.matches);
  draw();
});

byId('time').addEventListener('pointermove', ({ clientX }) => {
  const { left, width } = canvas.getBoundingClientRect();
  const share = Math.max(0, Math.min(1, (clientX - left) / width));
  const atMs = nowMs - spanMs * (1 - share);
  const column = columns.findLast((each) => each.atMs <= atMs);
  const total = column?.bands.reduce((sum, load) => sum + load, 0);
  const isKnown = column !== undefined && atMs - column.atMs < 3 * COLUMN_MS;
  cursor.hidden = false;
  cursor.style.left = `${100 * share}%`;
  cursor.dataset.side = share > 0.5 ? 'left' : 'right';
  cursor.textContent = `${timeText(atMs)}  ${isKnown ? rateText(total ?? 0) : ''}`;
});

byId('time').addEventListener('pointerleave', () => {
  cursor.hidden = true;
});
