/** Formatters for the browser, which cannot import the workspace packages. */

const whole = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const clock = new Intl.DateTimeFormat('en', {
  hour: '2-digit',
  minute: '2-digit',
  second: '2-digit',
  hour12: false,
});

/** @param {number} value */
export function countText(value) {
  return whole.format(value);
}

/** @param {number} perSecond */
export function rateText(perSecond) {
  return `${perSecond > 0 && Number(perSecond.toFixed(1)) < 10 ? perSecond.toFixed(1) : whole.format(perSecond)}/s`;
}

/** @param {number} bytes */
export function sizeText(bytes) {
  let value = bytes;
  let unit = 0;
  for (; Math.round(value) >= 1024 && unit < 5; unit++) value /= 1024;
  return `${unit > 0 && Number(value.toFixed(1)) < 10 ? value.toFixed(1) : Math.round(value)} ${['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'][unit]}`;
}

/** @param {number} ms */
export function timeText(ms) {
  return clock.format(ms);
}

/** @param {string} text */
export function sentence(text) {
  return text === '' ? '' : `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
}
