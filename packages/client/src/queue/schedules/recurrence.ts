import { InvalidArgumentError } from '../../errors.ts';
import { DELAY_MS_MAX, within } from '../options.ts';
import { cronOf } from './cron.ts';
import type { Recurrence, ScheduleOptions } from './types.ts';

const EVERY_MS_MIN = 1_000;

function intervalOf(every: number): Recurrence {
  within(every, 'every', EVERY_MS_MIN, DELAY_MS_MAX);
  return { rule: `every ${every}`, next: (time) => (Math.floor(time / every) + 1) * every };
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
