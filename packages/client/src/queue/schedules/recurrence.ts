import { Cron } from 'croner';
import { InvalidArgumentError } from '../../errors.ts';
import { typeName } from '../../options/check.ts';
import { DELAY_MS_MAX, within } from '../options.ts';
import type { ScheduleOptions } from './types.ts';

const EVERY_MS_MIN = 1_000;
const CRON_LENGTH_MAX = 1_000;
/** Five or six fields, or a name such as `@daily`. Croner also accepts a date and a field of years, which would end a schedule. */
const CRON_SHAPE = /^(@\w+|[^\s:]+( [^\s:]+){4,5})$/;

/** The times of a schedule's occurrences, as Unix times in ms. They are the same in every process. */
export interface Recurrence {
  /** Differs between recurrences that may have different times. */
  readonly rule: string;
  /** Returns the first occurrence that is later than `time`. */
  next(time: number): number;
}

function intervalOf(every: number): Recurrence {
  within(every, 'every', EVERY_MS_MIN, DELAY_MS_MAX);
  return { rule: `every ${every}`, next: (time) => (Math.floor(time / every) + 1) * every };
}

function checkZone(timeZone: string): void {
  try {
    if (typeof timeZone !== 'string') throw new TypeError(typeName(timeZone));
    new Intl.DateTimeFormat('en', { timeZone }).format(0);
  } catch (cause) {
    const problem = `${JSON.stringify(timeZone)} is not a time zone: use an IANA name, such as 'Europe/Berlin'`;
    throw new InvalidArgumentError(problem, { cause });
  }
}

function cronOf(given: string, timezone: string): Recurrence {
  if (typeof given !== 'string' || given.length > CRON_LENGTH_MAX)
    throw new InvalidArgumentError(`cron must be a string of at most ${CRON_LENGTH_MAX} characters`);
  checkZone(timezone);
  const pattern = given.trim().replace(/\s+/g, ' ');
  try {
    if (!CRON_SHAPE.test(pattern)) throw new TypeError('it must have five or six fields');
    // Without a function, Croner starts no timer. The rule makes a list of hours behave like a single hour.
    const cron = new Cron(pattern, { timezone, fixedTimeRule: 'no-wildcard' });
    const next = (time: number): number =>
      cron.nextRun(new Date(time))?.getTime() ?? Number.POSITIVE_INFINITY;
    if (!Number.isFinite(next(0))) throw new RangeError('no date matches it');
    return { rule: `cron ${pattern} ${timezone}`, next };
  } catch (cause) {
    const why = (cause as Error).message.replace('CronPattern: ', '');
    const problem = `the cron expression ${JSON.stringify(given)} is invalid (${why})`;
    throw new InvalidArgumentError(
      `${problem}: give the minute, hour, day, month and weekday, as in '30 4 * * MON'`,
      { cause },
    );
  }
}

export function recurrenceOf({ every, cron, timezone }: ScheduleOptions): Recurrence {
  if (cron !== undefined && every === undefined) return cronOf(cron, timezone ?? 'UTC');
  if (every === undefined || cron !== undefined)
    throw new InvalidArgumentError(
      "a schedule needs either every or cron: use { every: 60_000 } or { cron: '30 4 * * *' }",
    );
  if (timezone !== undefined)
    throw new InvalidArgumentError('timezone does not apply to every: use cron for a local time of day');
  return intervalOf(every);
}

/** Returns the last occurrence that is later than `after` and not later than `until`. It bisects, because there can be millions. */
export function latestOccurrence(recurrence: Recurrence, after: number, until: number): number | undefined {
  let latest = recurrence.next(after);
  if (latest > until) return undefined;
  for (let end = until; recurrence.next(latest) <= until && latest < end;) {
    const middle = Math.floor((latest + end) / 2);
    const found = recurrence.next(middle);
    if (found <= until) latest = found;
    else end = middle;
  }
  return latest;
}
