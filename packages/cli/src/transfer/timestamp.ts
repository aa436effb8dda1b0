/** Times with a zone, as databases and programming languages print them. */

/** Groups: year, month, day, hour, minute, second, fraction, and the rest. */
const ISO_TIME = /^(\d{4})-?(\d\d)-?(\d\d)[T ](\d\d):?(\d\d)(?::?(\d\d)(?:[.,](\d+))?)? ?(.+)$/i;
/** Go and Java add the name of the zone to its offset. A name alone, such as CST, is ambiguous. */
const ZONE =
  /^(?:Z|UTC|GMT|(?:(?:UTC|GMT) ?)?([+-])(\d\d|\d(?!\d))(?::?(\d\d))?(?: [A-Z]{3,5}| [+-]\d+)?)(?:\[[\w/+-]+\])?$/i;
/** HTTP, email and JavaScript's `Date`. */
const TIME_WITH_MONTH_NAME =
  /^(?:[a-z]{3},? )?(?:\d\d? [a-z]{3}|[a-z]{3} \d\d?) \d{4} \d\d:\d\d(?::\d\d)? (?:GMT|UTC|(?:GMT)?[+-]\d{4})(?: \(.+\))?$/i;

/** Returns ms since the Unix epoch, or NaN. The result never depends on the zone of this machine. */
export function parseTimestamp(text: string): number {
  if (TIME_WITH_MONTH_NAME.test(text)) return Date.parse(text);
  const [, year, month, day, hour, minute, second = '00', fraction = '0', rest = ''] =
    ISO_TIME.exec(text) ?? [];
  const zone = ZONE.exec(rest);
  if (zone === null) return Number.NaN;
  const [, sign = '+', hours = '0', minutes = '00'] = zone;
  const offset = `${sign}${hours.padStart(2, '0')}:${minutes}`;
  return Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}.${fraction}${offset}`);
}
