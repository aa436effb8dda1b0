import { quote, UsageError } from '@flotilla/base';

/** The cluster's time stays in this century, so that the times in all formats have room. */
const FIRST_MS = Date.UTC(2000, 0, 1);
const END_MS = Date.UTC(2100, 0, 1);

function describe(given: unknown): string {
  if (given instanceof Date) return given.toJSON() ?? 'an invalid Date';
  if (typeof given === 'string') return `the string ${quote(given)}`;
  return typeof given === 'number' || given === undefined || given === null
    ? String(given)
    : `a value of type ${typeof given}`;
}

/** Returns the option `startTime` in ms since the Unix epoch. */
export function startMsOf(startTime: Date | number): number {
  const ms = startTime instanceof Date ? startTime.getTime() : startTime;
  if (Number.isInteger(ms) && ms >= FIRST_MS && ms < END_MS) return ms;
  throw new UsageError(
    `startTime must be a Date or whole ms since the Unix epoch, in the years 2000 to 2099, not ${describe(startTime)}: ` +
      "use, for example, new Date('2027-03-27T12:00:00Z')",
  );
}

export function checkJump(ms: number, nowMs: number): void {
  if (typeof ms !== 'number' || Number.isNaN(ms)) {
    throw new UsageError(
      `jump needs a duration in ms, not ${describe(ms)}: to reach a date, pass date.getTime() - cluster.now()`,
    );
  }
  if (ms < 0) throw new UsageError(`time cannot jump back, by ${ms} ms: choose an earlier startTime`);
  // Any date after 2001 is a longer duration, so a date in place of a duration is noticed.
  if (ms >= 1e12 || nowMs + ms >= END_MS) {
    throw new UsageError(
      `a jump must be shorter than 10^12 ms and end before the year 2100, unlike one of ${ms} ms: pass a duration, not a date`,
    );
  }
}
