/** @import { ClusterEvent, ClusterView, LoadColumn } from '@flotilla/wire' */

/**
 * The recent load and events, and the time axis on which they are drawn. Times are those of the store.
 * @typedef {object} History
 * @property {readonly LoadColumn[]} columns
 * @property {readonly ClusterEvent[]} events
 * @property {number} nowMs the end of the axis
 * @property {number} spanMs its length
 */

const COLUMN_MS = 5_000;
/** Columns further apart than this have a gap between them, for which no store has a history. */
const GAP_MS = 3 * COLUMN_MS;
const MINUTE_MS = 60_000;
/** The store's retention. */
const SPAN_MS_MAX = 60 * MINUTE_MS;
const EVENTS_MAX = 100;

/**
 * @param {History | undefined} history
 * @param {ClusterView} view
 * @returns {History}
 */
export function extendHistory(history, view) {
  const nowMs = view.atMs;
  // Columns lie in the future after the store's clock was set back.
  const columns = [...(history?.columns ?? []), ...view.loads].filter(
    ({ atMs }) => atMs > nowMs - SPAN_MS_MAX && atMs <= nowMs,
  );
  const events = [...(history?.events ?? []), ...view.events]
    .sort((one, other) => one.atMs - other.atMs)
    .slice(-EVENTS_MAX);
  return historyOf(columns, events, nowMs, SPAN_MS_MAX);
}

/**
 * Returns the part of a history that fits on an axis of `spanMs`.
 * @param {readonly LoadColumn[]} all
 * @param {readonly ClusterEvent[]} events
 * @param {number} viewMs
 * @param {number} spanMs
 * @returns {History}
 */
export function historyOf(all, events, viewMs, spanMs) {
  const nowMs = Math.max(viewMs, all.at(-1)?.atMs ?? 0);
  const columns = all.filter(({ atMs }) => atMs > nowMs - spanMs);
  return { columns, events, nowMs, spanMs };
}

/**
 * Returns the position of a time on the axis, from 0 to 1.
 * @param {History} history
 * @param {number} atMs
 */
export function shareOf({ nowMs, spanMs }, atMs) {
  return 1 - (nowMs - atMs) / spanMs;
}

/**
 * Returns the time under the pointer in an element that spans the axis.
 * @param {History} history
 * @param {Element} element
 * @param {number} clientX
 */
export function pointedMs({ nowMs, spanMs }, element, clientX) {
  const { left, width } = element.getBoundingClientRect();
  return nowMs - spanMs * (1 - Math.max(0, Math.min(1, (clientX - left) / width)));
}

/**
 * Returns the start of the period that a column describes: the previous column, unless there is a gap.
 * @param {readonly LoadColumn[]} columns
 * @param {number} at
 */
export function startOf(columns, at) {
  const endMs = columns[at]?.atMs ?? 0;
  const previousMs = columns[at - 1]?.atMs ?? 0;
  return endMs - previousMs > GAP_MS ? endMs - COLUMN_MS : previousMs;
}

/**
 * Returns the column that describes a time, or undefined in a gap.
 * @param {History} history
 * @param {number} atMs
 */
export function columnAt({ columns }, atMs) {
  const at = columns.findIndex((column) => column.atMs >= atMs);
  if (at < 0) return atMs - (columns.at(-1)?.atMs ?? 0) > GAP_MS ? undefined : columns.at(-1);
  return startOf(columns, at) <= atMs ? columns[at] : undefined;
}
