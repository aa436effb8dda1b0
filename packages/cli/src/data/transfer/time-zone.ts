/// <reference lib="esnext.temporal" />
import { quote } from '@flotilla/base';
import { CommandFailure } from '../../framework/failure.ts';

/** Converts a local time, given as if it were UTC, to ms since the Unix epoch. */
export type TimeZone = (localMs: number) => number;

/** A local time that a change of the clocks repeats or skips has two readings. The later one is used, so no key expires early. */
export function timeZoneOf(name: string): TimeZone {
  // EST and CET are names of zones, but also abbreviations with several meanings.
  if (/^(?!UTC|GMT)[a-z]{3}$/i.test(name))
    throw new CommandFailure(
      `--time-zone: ${quote(name)} is ambiguous: use an offset, or a name like Europe/Paris`,
    );
  const convert: TimeZone = (localMs) =>
    new Temporal.ZonedDateTime(BigInt(localMs) * 1_000_000n, 'UTC')
      .toPlainDateTime()
      .toZonedDateTime(name, { disambiguation: 'later' }).epochMilliseconds;
  try {
    new Temporal.ZonedDateTime(0n, name);
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw new CommandFailure(
      `--time-zone: ${quote(name)} is unknown: use UTC, +05:30 or a name like Europe/Paris`,
    );
  }
  return convert;
}
