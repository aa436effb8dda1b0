import { parseDuration } from '@flotilla/server/texts';
import { CommandFailure } from '../failure.ts';
import { parseOption } from '../globals.ts';

const TIME =
  /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(?::(\d\d)(?:[.,](\d+))?)? ?(Z|UTC|([+-])([01]\d):?([0-5]\d)?)?$/i;
/** The archiver's clock may be ahead of this one. */
const FUTURE_MS_MAX = 60_000;

/** Returns the value of `--at` in ms since 1970. A time needs a zone, because a wrong guess would restore the wrong data. */
export function parseTime(given: string, now: number): number {
  const text = given.trim();
  if (text === 'latest') return Number.POSITIVE_INFINITY;
  if (text.endsWith(' ago'))
    return Math.max(0, now - parseOption('--at', () => parseDuration(text.slice(0, -4))));
  const [, date, minutes, seconds = '00', fraction = '', zone, sign, zoneHours = 0, zoneMinutes = 0] =
    TIME.exec(text) ?? [];
  const iso = `${date}T${minutes}:${seconds}.${fraction.padEnd(3, '0').slice(0, 3)}Z`;
  const quoted = JSON.stringify(given);
  // `Date` turns 30 February into a day in March.
  if (new Date(iso).toJSON() !== iso)
    throw new CommandFailure(
      `--at: ${quoted} is not a time: write 2026-01-15T14:30:00Z, "10m ago" or latest`,
    );
  if (zone === undefined)
    throw new CommandFailure(`--at: ${quoted} has no time zone: add Z for UTC, or an offset like +01:00`);
  const time =
    Date.parse(iso) - (sign === '-' ? -60_000 : 60_000) * (60 * Number(zoneHours) + Number(zoneMinutes));
  if (time > now + FUTURE_MS_MAX)
    throw new CommandFailure(`--at: ${quoted} is in the future: check its time zone, or use --at latest`);
  return time;
}
