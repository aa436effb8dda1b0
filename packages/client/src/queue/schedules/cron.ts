import { quote } from '@flotilla/base';
import { Cron, CronDate } from 'croner';
import { InvalidArgumentError } from '../../errors.ts';
import { typeName } from '../../options/check.ts';
import type { Recurrence } from './types.ts';

/** Checks a cron expression and its zone, and computes its times. It cannot use `Temporal`, which Bun lacks. */

const DAY_MS = 86_400_000;
const LENGTH_MAX = 1_000;
/** Five or six fields, or a name such as `@daily`. Croner also accepts a date and a field of years, which would end a schedule. */
const SHAPE = /^(@\w+|[^\s:]+( [^\s:]+){4,5})$/;
/** Three letters, unless they are an IANA name with one meaning. ICU reads `BST` as Dhaka, and `EST` has no daylight saving time. */
const AMBIGUOUS_ZONE = /^(?!UTC|UCT|GMT|[CEMW]ET|HST|PRC|RO[CK])[a-z]{3}$/i;

function checkZone(timeZone: string): void {
  if (typeof timeZone !== 'string')
    throw new InvalidArgumentError(`timezone must be a string, not ${typeName(timeZone)}`);
  try {
    if (AMBIGUOUS_ZONE.test(timeZone)) throw new RangeError('an abbreviation can mean several zones');
    new Intl.DateTimeFormat('en', { timeZone }).format(0);
  } catch (cause) {
    const problem = `${quote(timeZone)} is not a time zone: use the IANA name of a place, such as 'Europe/London' or 'America/New_York'`;
    throw new InvalidArgumentError(problem, { cause });
  }
}

/** Says why other schedulers would run an expression at other times, and what to write instead. */
function ambiguityOf(fields: readonly string[]): string | undefined {
  const [day = '', month = '', weekday = ''] = fields.slice(-3);
  if ([...fields.slice(0, -3), month].some((field) => field.includes('?')))
    return 'in Amazon EventBridge, six fields end with the year: omit the year, and use ? only for the day or the weekday';
  if (day === '?' && /(?<![#/])\d/.test(weekday))
    return 'Quartz counts the weekdays from Sunday as 1: name the weekday, as in MON';
  const days = [day, weekday];
  const isEither = !weekday.startsWith('+') && days.every((field) => field !== '*' && field !== '?');
  if (isEither && days.some((field) => field.startsWith('*')))
    return 'Unix cron requires both the day and the weekday if one starts with *: for both, put + before the weekday; for either, write a range, as in 1-31/2';
  return undefined;
}

function parse(pattern: string, timezone: string): (time: number) => number {
  try {
    if (!SHAPE.test(pattern)) throw new TypeError('it must have five or six fields');
    // Without a function, Croner starts no timer. The rule makes a list of hours behave like a single hour.
    const cron = new Cron(pattern, { timezone, fixedTimeRule: 'no-wildcard' });
    const next = (time: number): number =>
      cron.nextRun(new Date(time))?.getTime() ?? Number.POSITIVE_INFINITY;
    if (!Number.isFinite(next(0))) throw new RangeError('no date matches it');
    return next;
  } catch (cause) {
    const why = (cause as Error).message.replace('CronPattern: ', '');
    const problem = `the cron expression ${quote(pattern)} is invalid (${why})`;
    throw new InvalidArgumentError(
      `${problem}: give the minute, hour, day, month and weekday, as in '30 4 * * MON'`,
      { cause },
    );
  }
}

/** Returns the local date and time at `time`, as the Unix time that they would have in UTC. */
function localTime(time: number, timezone: string): number {
  const { year, month, day, hour, minute, second, ms } = new CronDate(new Date(time), timezone);
  return Date.UTC(year, month, day, hour, minute, second, ms);
}

/** Croner moves a fixed time that the zone skips to the end of the gap, but drops it if the gap ends at midnight. */
function withMidnightGaps(next: Recurrence['next'], pattern: string, timezone: string): Recurrence['next'] {
  const nextLocal = parse(pattern, 'UTC');
  const local = (time: number): number => localTime(time, timezone);
  return (time) => {
    const wanted = nextLocal(local(time));
    const midnight = (Math.floor(wanted / DAY_MS) + 1) * DAY_MS;
    const later = midnight + DAY_MS;
    const end = midnight - (local(later) - later);
    const isSkipped = local(end) === midnight && local(end - 1) < wanted;
    return isSkipped ? Math.min(end, next(time)) : next(time);
  };
}

export function cronOf(given: string, timezone: string): Recurrence {
  if (typeof given !== 'string' || given.length > LENGTH_MAX)
    throw new InvalidArgumentError(`cron must be a string of at most ${LENGTH_MAX} characters`);
  checkZone(timezone);
  const pattern = given.trim().replace(/\s+/g, ' ');
  const next = parse(pattern, timezone);
  const fields = pattern.split(' ');
  const ambiguity = ambiguityOf(fields);
  if (ambiguity !== undefined)
    throw new InvalidArgumentError(
      `the cron expression ${quote(pattern)} is ambiguous, because ${ambiguity}`,
    );
  const rule = `cron ${pattern} ${timezone}`;
  if (timezone === 'UTC' || fields.at(-4) === '*' || pattern === '@hourly') return { rule, next };
  const isFixed = !/[*/]/.test(fields.slice(0, -3).join());
  return {
    rule,
    next: isFixed ? withMidnightGaps(next, pattern, timezone) : next,
    offsetAt: (time) => localTime(time, timezone) - time,
  };
}
