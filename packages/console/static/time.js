/** @import { History } from './history.js' */
import { showTimeAxis } from './axis.js';
import { byId, make, renderIfChanged, setText } from './dom.js';
import { columnAt, pointedMs, shareOf, startOf } from './history.js';
import { heatRamp } from './palette.js';
import { rateText, timeText } from './text.js';

/** The load heat map and the event timeline, on a shared time axis. */

/** In pixels. CSS scales the canvas. */
const WIDTH = 1_440;
const HEIGHT_MIN = 180;

const canvas = /** @type {HTMLCanvasElement} */ (byId('heat'));
const rampCanvas = /** @type {HTMLCanvasElement} */ (byId('ramp'));
const cursor = byId('cursor');
const dark = matchMedia('(prefers-color-scheme: dark)');

/** @type {History | undefined} */
let shown;
let drawn = '';

/**
 * @param {History} history
 * @param {readonly number[]} order the shards from top to bottom
 */
export function showTime(history, order) {
  const shardCount = order.length;
  shown = history;
  byId('load').hidden = !history.columns.some(({ bands }) => bands.some((load) => load > 0));
  const perRow = Math.round(shardCount / (history.columns.at(-1)?.bands.length || 1));
  const rows = perRow > 1 ? `about ${perRow} shards per row` : 'one shard per row';
  setText(byId('load-rows'), `operations per second, ${rows}`);
  // An hour can have 180,000 cells, so they are drawn only when a column arrives.
  const next = `${history.columns.at(-1)?.atMs} ${history.spanMs}`;
  if (next !== drawn) draw(history);
  drawn = next;
  const shards = [0, Math.floor(shardCount / 2), shardCount - 1].map((at) => order[at] ?? 0);
  renderIfChanged(byId('heat-shards'), shards, () =>
    shards.map((shard) => make('span', {}, `shard ${shard}`)),
  );
  showAxis(history);
  showEvents(history);
}

/** @param {History} history */
function draw(history) {
  const { columns } = history;
  const ramp = heatRamp(dark.matches);
  const most = columns.reduce((top, column) => Math.max(top, ...column.bands), 1);
  canvas.width = WIDTH;
  canvas.height = columns.reduce((top, { bands }) => Math.max(top, bands.length), 1);
  // Whole pixels per row, so that scaling never drops a busy shard.
  canvas.style.height = `${canvas.height * Math.ceil(HEIGHT_MIN / canvas.height)}px`;
  const context = canvas.getContext('2d');
  if (context === null) return;
  columns.forEach((column, at) => {
    const left = Math.round(WIDTH * shareOf(history, startOf(columns, at)));
    // The newest column lasts until the next one arrives.
    const right = at === columns.length - 1 ? WIDTH : Math.round(WIDTH * shareOf(history, column.atMs));
    // A column from before a split has fewer bands.
    const height = canvas.height / column.bands.length;
    column.bands.forEach((load, y) => {
      if (load === 0) return;
      // A square-root scale keeps light load visible next to heavy load.
      context.fillStyle = ramp[Math.round(255 * Math.sqrt(load / most))] ?? '';
      context.fillRect(left, y * height, right - left, height);
    });
  });
  drawScale(ramp, most);
}

/**
 * @param {readonly string[]} ramp
 * @param {number} most the load of the last colour
 */
function drawScale(ramp, most) {
  const context = rampCanvas.getContext('2d');
  if (context === null) return;
  ramp.forEach((colour, x) => {
    context.fillStyle = colour;
    context.fillRect(x, 0, 1, 1);
  });
  const labels = [0, 0.5, 1].map((share) => rateText(most * share ** 2));
  renderIfChanged(byId('ramp-labels'), labels, () => labels.map((label) => make('span', {}, label)));
}

/** @param {History} history */
function showAxis(history) {
  const { nowMs, spanMs, events } = history;
  showTimeAxis(byId('axis'), history);
  const seen = events.filter(({ atMs }) => atMs > nowMs - spanMs);
  byId('lanes').replaceChildren(
    ...seen.map(({ atMs, kind, what }) => {
      const mark = make('i', { class: kind, style: { left: `${100 * shareOf(history, atMs)}%` } });
      mark.title = `${timeText(atMs)} ${what}`;
      return mark;
    }),
  );
}

/** @param {History} history */
function showEvents({ events }) {
  byId('events-card').hidden = events.length === 0;
  renderIfChanged(byId('events'), events, () =>
    events.toReversed().map(({ atMs, kind, what }) => {
      const time = make('time', {}, timeText(atMs));
      time.dateTime = new Date(atMs).toISOString();
      return make('li', {}, time, make('i', { class: kind }), what);
    }),
  );
}

dark.addEventListener('change', () => {
  if (shown !== undefined) draw(shown);
});

byId('time').addEventListener('pointermove', ({ clientX }) => {
  if (shown === undefined) return;
  const atMs = pointedMs(shown, canvas, clientX);
  const share = shareOf(shown, atMs);
  const total = columnAt(shown, atMs)?.bands.reduce((sum, load) => sum + load, 0);
  cursor.hidden = false;
  cursor.style.left = `${100 * share}%`;
  cursor.dataset.side = share > 0.5 ? 'left' : 'right';
  cursor.textContent = `${timeText(atMs)}  ${total === undefined ? '' : rateText(total)}`;
});

byId('time').addEventListener('pointerleave', () => {
  cursor.hidden = true;
});
