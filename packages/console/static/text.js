/** Formatters for the browser, which cannot import the workspace packages. */

/** Shown in place of a figure that was not measured. */
export const NO_VALUE = '–';
const LISTED_MAX = 10;

const whole = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const compact = new Intl.NumberFormat('en', { notation: 'compact' });
const clock = new Intl.DateTimeFormat('en', {
  hour: '2-digit',
  minute: '2-digit',
  second: '2-digit',
  hourCycle: 'h23',
});

/** @param {number} value */
export function countText(value) {
  return whole.format(value);
}

/** @param {number} perSecond */
export function rateText(perSecond) {
  return `${perSecond > 0 && Number(perSecond.toFixed(1)) < 10 ? perSecond.toFixed(1) : whole.format(perSecond)}/s`;
}

/** @param {number} perSecond */
export function shortRateText(perSecond) {
  return `${compact.format(perSecond)}/s`;
}

/** @param {number} bytes */
export function sizeText(bytes) {
  let value = bytes;
  let unit = 0;
  for (; Math.round(value) >= 1024 && unit < 5; unit++) value /= 1024;
  return `${unit > 0 && Number(value.toFixed(1)) < 10 ? value.toFixed(1) : Math.round(value)} ${['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'][unit]}`;
}

/**
 * @param {number} count
 * @param {string} noun
 */
export function pluralText(count, noun) {
  return `${countText(count)} ${noun}${count === 1 ? '' : 's'}`;
}

/** @param {readonly (string | number)[]} items */
export function listText(items) {
  const rest = items.length - LISTED_MAX;
  return items.slice(0, LISTED_MAX).join(', ') + (rest > 0 ? ` and ${countText(rest)} more` : '');
}

/** @param {number} ms */
export function latencyText(ms) {
  return ms < 1_000 ? `${ms} ms` : `${ms / 1_000} s`;
}

/** @param {number} ms */
export function durationText(ms) {
  const seconds = Math.round(ms / 1_000);
  if (seconds < 60) return `${seconds} s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 60) return seconds % 60 === 0 ? `${minutes} min` : `${minutes} min ${seconds % 60} s`;
  const hours = Math.floor(minutes / 60);
  return hours < 48
    ? `${hours} h ${minutes % 60} min`
    : `${countText(Math.floor(hours / 24))} d ${hours % 24} h`;
}

/** @param {number | null} ms */
export function ttlText(ms) {
  return ms === null ? 'none' : durationText(Math.max(1_000, ms));
}

/** @param {number} ms */
export function timeText(ms) {
  return clock.format(ms);
}

/**
 * A file name at the start keeps its case.
 * @param {string} text
 */
export function sentence(text) {
  const first = /^\S*[./]\w/.test(text) ? text.charAt(0) : text.charAt(0).toUpperCase();
  return `${first}${text.slice(1)}${text === '' || text.endsWith('?') ? '' : '.'}`;
}
