import { parseDuration } from '@flotilla/server/texts';
import { CommandFailure } from '../../framework/failure.ts';
import { parseOption } from '../../framework/globals.ts';

const TIME =
  /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(?::(\d\d)(?:[.,](\d+))?)? ?(Z|UTC|([+-])([01]\d):?([0-5]\d)?)?$/i;
/** The cluster's clock may be ahead of this one. */
const FUTURE_MS_MAX = 60_000;

const UNITS: ReadonlyMap<string, string> = new Map(
  Object.entries({ millisecond: 'ms', second: 's', sec: 's', minute: 'm', min: 'm', hour: 'h', day: 'd' }),
);

/** Parses a sum of durations, such as `1h30m` or `1 hour 30 minutes`. */
export function parseAge(text: string): number {
  return text
    .split(/(?<=[a-z]) *(?=\d)/)
    .map((part) =>
      part.replace(/(?<=\d) *([a-z]+)$/, (_, unit: string) => UNITS.get(unit.replace(/s$/, '')) ?? unit),
    )
    .reduce((sum, part) => sum + parseDuration(part), 0);
}

/**
 * Returns the value of `--at` in ms since 1970. A time needs a zone, because a wrong guess would restore the wrong data.
 * `lastTime` is the latest time in the destination.
 */
export function parseTime(given: string, now: number, lastTime = 0): number {
  const text = given.trim();
  if (text === 'latest') return Number.POSITIVE_INFINITY;
  if (text.endsWith(' ago')) {
    const age = parseOption('--at', () => parseAge(text.slice(0, -4).trim()));
    if (lastTime <= now + FUTURE_MS_MAX) return Math.max(0, now - age);
    throw new CommandFailure(
      `--at: this machine's clock is behind the backups, which reach ${new Date(lastTime).toISOString()}: give a time from flotilla backup list, or latest`,
    );
  }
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
  if (time > Math.max(now, lastTime) + FUTURE_MS_MAX)
    throw new CommandFailure(
      `--at: ${quoted} is in the future: check its time zone, or see flotilla backup list`,
    );
  return time;
}
