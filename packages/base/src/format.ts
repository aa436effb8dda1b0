/**
 * Locale-independent formatting for messages and tables. Values are rounded before the unit is chosen, so a
 * carry moves to the next unit. The output may change between releases: never store it in replicated state.
 */

const SIZE_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
const LIST_ITEMS_MAX = 8;

/** One decimal below 10, none from there on. */
function shortNumber(value: number): string {
  const text = value.toFixed(1);
  return Number(text) < 10 ? text : value.toFixed(0);
}

/** Formats a size: `512 B`, `1.5 KiB`, `20 GiB`. */
export function formatBytes(bytes: number): string {
  let value = bytes;
  let unit = 0;
  while (Math.round(value) >= 1024 && unit < SIZE_UNITS.length - 1) {
    value /= 1024;
    unit++;
  }
  return `${unit === 0 ? Math.round(value) : shortNumber(value)} ${SIZE_UNITS[unit]}`;
}

/** Formats an elapsed or remaining time: `1.2 s`, `2 min 5 s`, `1 h 5 min`. */
export function formatDuration(ms: number): string {
  const seconds = Math.round(ms / 1_000);
  if (seconds < 60) return `${shortNumber(ms / 1_000)} s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 60) return `${minutes} min ${seconds % 60} s`;
  return `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
}

/** A whole number of one unit, for diagnostics: `40 ms`, `90 s`, `2 min`, `3 h`, `2 days`. */
export function formatRoundedDuration(ms: number): string {
  if (Math.round(ms) < 1_000) return `${Math.round(ms)} ms`;
  const seconds = Math.round(ms / 1_000);
  if (seconds < 120) return `${seconds} s`;
  const minutes = Math.round(ms / 60_000);
  if (minutes < 180) return `${minutes} min`;
  const hours = Math.round(ms / 3_600_000);
  return hours < 48 ? `${hours} h` : `${Math.round(ms / 86_400_000)} days`;
}

/** Formats a count: `12,345,678`. */
export function formatCount(count: number): string {
  return String(Math.round(count)).replace(/\B(?=(?:\d{3})+$)/g, ',');
}

/** Formats a count with its noun: `1 shard`, `2 shards`. Pass `nouns` for an irregular plural. */
export function plural(count: number, noun: string, nouns = `${noun}s`): string {
  return `${formatCount(count)} ${Math.round(count) === 1 ? noun : nouns}`;
}

/** Formats a list: `a, b and c`. A long list ends in `and 5 more`. */
export function formatList(items: readonly (string | number)[]): string {
  const omitted = items.length - LIST_ITEMS_MAX;
  return joinWith('and', omitted > 0 ? [...items.slice(0, LIST_ITEMS_MAX), `${omitted} more`] : items);
}

/** Formats alternatives, without truncation: `a, b or c`. */
export function formatChoices(items: readonly string[]): string {
  return joinWith('or', items);
}

function joinWith(conjunction: string, items: readonly (string | number)[]): string {
  return items.length < 2
    ? items.join('')
    : `${items.slice(0, -1).join(', ')} ${conjunction} ${items.at(-1)}`;
}
