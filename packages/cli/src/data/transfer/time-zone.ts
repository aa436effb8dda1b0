import { CommandFailure } from '../../framework/failure.ts';

/** Converts a local time, given as if it were UTC, to ms since the Unix epoch. */
export type TimeZone = (localMs: number) => number;

const DAY_MS = 86_400_000;
const OFFSET = /GMT([+-])(\d\d):(\d\d)(?::(\d\d))?$/;

function formatOf(timeZone: string): Intl.DateTimeFormat {
  try {
    return new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
  } catch {
    throw new CommandFailure(
      `--time-zone: "${timeZone}" is unknown: use UTC, +05:30 or a name like Europe/Paris`,
    );
  }
}

/** A local time that a change of the clocks repeats or skips has two readings. The later one is used, so no key expires early. */
export function timeZoneOf(name: string): TimeZone {
  // `Intl` would read BST as Bangladesh and IST as India.
  if (/^(?!UTC|GMT)[a-z]{3}$/i.test(name))
    throw new CommandFailure(
      `--time-zone: "${name}" is ambiguous: use an offset, or a name like Europe/Paris`,
    );
  const format = formatOf(name);
  const offsetAt = (ms: number): number => {
    const [, sign = '+', hours = 0, minutes = 0, seconds = 0] = OFFSET.exec(format.format(ms)) ?? [];
    return Number(`${sign}1000`) * (3_600 * Number(hours) + 60 * Number(minutes) + Number(seconds));
  };
  return (localMs) => {
    const before = localMs - offsetAt(localMs - DAY_MS);
    const after = localMs - offsetAt(localMs + DAY_MS);
    if (before === after) return before;
    const exact = [before, after].filter((ms) => ms + offsetAt(ms) === localMs);
    return Math.max(...(exact.length > 0 ? exact : [before, after]));
  };
}
