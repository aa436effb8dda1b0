/** @import { History } from './history.js' */
import { make, renderIfChanged, setAttributes } from './dom.js';
import { shareOf } from './history.js';
import { timeText } from './text.js';

/** Axes with labels at round values. */

const TICK_STEPS_MS = [15, 30, 60, 120, 300, 600, 900].map((seconds) => seconds * 1_000);
/** The width that a time label needs, with its margin. One with seconds needs half as much again. */
const LABEL_PIXELS = 52;

/**
 * Rounds up to a value whose half is round too, and to at least 2.
 * @param {number} value
 */
export function roundMax(value) {
  if (value <= 2) return 2;
  const power = 10 ** Math.floor(Math.log10(value));
  return power * ([1, 2, 4, 6, 8].find((step) => step * power >= value) ?? 10);
}

/**
 * Fills an element that spans the time axis with as many labels as fit.
 * @param {HTMLElement} axis
 * @param {History} history
 */
export function showTimeAxis(axis, history) {
  const { nowMs, spanMs } = history;
  const labelMs = (spanMs * LABEL_PIXELS) / Math.max(1, axis.clientWidth);
  const stepMs = TICK_STEPS_MS.find((step) => step >= (step < 60_000 ? 1.5 : 1) * labelMs) ?? spanMs / 2;
  /** @type {number[]} */
  const ticks = [];
  // A label is centred on its time, so one at the end would not fit.
  const lastMs = Math.floor((nowMs - labelMs / 4) / stepMs) * stepMs;
  for (let atMs = lastMs; atMs > nowMs - spanMs + labelMs / 4; atMs -= stepMs) ticks.unshift(atMs);
  renderIfChanged(axis, [ticks, stepMs], () =>
    ticks.map((atMs) => make('span', {}, timeText(atMs).slice(0, stepMs < 60_000 ? 8 : 5))),
  );
  axis.querySelectorAll('span').forEach((label, at) => {
    setAttributes(label, { style: { left: `${100 * shareOf(history, ticks[at] ?? 0)}%` } });
  });
}
