import type { TimeZone } from './time-zone.ts';

/** Times as databases and programming languages print them. */

/** Groups: year, month, day, hour, minute, second, fraction, and the rest. */
const ISO_TIME = /^(\d{4})[-/]?(\d\d)[-/]?(\d\d)[T ](\d\d?):?(\d\d)(?::?(\d\d)(?:[.,](\d+))?)? ?(.*)$/i;
const DATE = /^\d{4}([-/])\d\d\1\d\d$/;
/** The years 2001 to 2286 in seconds, milliseconds, microseconds or nanoseconds. The number of digits gives the unit. */
const UNIX_TIME = /^([1-9]\d{9})(?:(\d{3})(?:\d{3}){0,2})?(?:[.,](\d+))?$/;
/** The zero times of Go, .NET and MySQL, Go's in Unix seconds and milliseconds, and the usual ways to write "never". */
const NO_TIME = /^(000[01]-\d\d-\d\d.*|-62135596800(000)?|(0|-1)(\.0+)?|infinity|null|\\N)$/i;
/** Go and Java add the name of the zone to its offset. A name alone, such as CST, is ambiguous. */
const ZONE =
  /^(?:Z|UTC|GMT|(?:(?:UTC|GMT) ?)?([+-])(\d\d|\d(?!\d))(?::?(\d\d))?(?: [A-Z]{3,5}| [+-]\d+)?)(?:\[[\w/+-]+\])?$/i;
/** HTTP, email and JavaScript's `Date`. */
const TIME_WITH_MONTH_NAME =
  /^(?:[a-z]{3},? )?(?:\d\d? [a-z]{3}|[a-z]{3} \d\d?) \d{4} \d\d:\d\d(?::\d\d)? (?:GMT|UTC|(?:GMT)?[+-]\d{4})(?: \(.+\))?$/i;

export function isNoTime(text: string): boolean {
  return NO_TIME.test(text);
}

/**
 * Returns ms since the Unix epoch, or NaN. A time without a zone is in `timeZone`, and invalid without one. The result
 * never depends on the zone of this machine.
 */
export function parseTimestamp(text: string, timeZone: TimeZone | undefined): number {
  const [, seconds, milliseconds, decimals = ''] = UNIX_TIME.exec(text) ?? [];
  if (seconds !== undefined) return Number(seconds + (milliseconds ?? decimals.padEnd(3, '0').slice(0, 3)));
  if (TIME_WITH_MONTH_NAME.test(text)) return Date.parse(text);
  const [, year, month, day, hour = '', minute, second = '00', fraction = '0', rest] =
    ISO_TIME.exec(DATE.test(text) ? `${text}T00:00` : text) ?? [];
  const local = Date.parse(
    `${year}-${month}-${day}T${hour.padStart(2, '0')}:${minute}:${second}.${fraction}Z`,
  );
  if (rest === undefined || Number.isNaN(local)) return Number.NaN;
  if (rest === '') return timeZone?.(local) ?? Number.NaN;
  const zone = ZONE.exec(rest);
  if (zone === null) return Number.NaN;
  const [, sign = '+', hours = '0', minutes = '00'] = zone;
  return local + Date.parse(`1970-01-01T00:00${sign}${hours.padStart(2, '0')}:${minutes}`);
}
