import { expect, test } from 'vitest';
import { jobIdOf, occurrenceOf } from './occurrence.ts';
import { latestOccurrence, recurrenceOf } from './recurrence.ts';
import type { Recurrence } from './types.ts';

function occurrences(recurrence: Recurrence, after: number, until: number): number[] {
  const times = [];
  for (let time = recurrence.next(after); time <= until; time = recurrence.next(time)) times.push(time);
  return times;
}

// In Berlin, 02:00 to 03:00 is skipped at 01:00 UTC on the first day, and repeated from 01:00 UTC on the second.
const [SPRING, AUTUMN] = ['2027-03-28', '2027-10-31'];

test.each([
  ['30 2 * * *', SPRING, ['01:00']],
  ['30 2 * * *', AUTUMN, ['00:30']],
  ['30 2,14 * * *', SPRING, ['01:00']],
  ['30 2,14 * * *', AUTUMN, ['00:30']],
  ['15,45 2 * * *', SPRING, ['01:00']],
  ['15,45 2 * * *', AUTUMN, ['00:15', '00:45']],
  ['30 * * * *', SPRING, ['00:30', '01:30', '02:30']],
  ['30 * * * *', AUTUMN, ['00:30', '01:30', '02:30']],
  ['*/30 2 * * *', SPRING, []],
  ['*/30 2 * * *', AUTUMN, ['00:30', '01:00', '01:30']],
])('%s in Berlin on %s occurs at %j in UTC', (cron, day, expected) => {
  const midnight = Date.parse(day);
  const times = occurrences(
    recurrenceOf({ cron, timezone: 'Europe/Berlin' }),
    midnight,
    midnight + 3 * 3_600_000,
  );
  expect(times.map((time) => new Date(time).toISOString().slice(11, 16))).toEqual(expected);
});

test.each([
  ['Europe/Berlin', SPRING],
  ['Europe/Berlin', AUTUMN],
  ['America/Santiago', '2027-09-05'],
  ['Australia/Lord_Howe', '2027-04-03'],
  ['America/Nuuk', SPRING],
])('in %s around %s, processes agree on the occurrences whenever they look', (timezone, day) => {
  const start = Date.parse(day) - 86_400_000;
  const end = start + 2 * 86_400_000;
  for (const cron of ['30 2,23 * * *', '0 0 * * *', '45 1,2 * * *', '20 * * * *']) {
    const recurrence = recurrenceOf({ cron, timezone });
    const all = occurrences(recurrence, start, end + 2 * 86_400_000);
    for (let now = start; now < end; now += 1_799_999)
      expect([recurrence.next(now), latestOccurrence(recurrence, start, now)], `${cron} at ${now}`).toEqual([
        all.find((time) => time > now),
        all.findLast((time) => time <= now),
      ]);
  }
});

test.each([
  ['30 23 * * *', ['27T01:30', '28T01:00', '29T00:30']],
  ['0 23 * * SAT', ['28T01:00']],
  ['59 22 * * SAT', ['28T00:59']],
  ['30 23 * * FRI', ['27T01:30']],
])('%s in Nuuk, whose gap ends at midnight, occurs at %j in UTC', (cron, expected) => {
  const recurrence = recurrenceOf({ cron, timezone: 'America/Nuuk' });
  const times = occurrences(recurrence, Date.parse('2027-03-27'), Date.parse('2027-03-30'));
  expect(times.map((time) => new Date(time).toISOString().slice(8, 16))).toEqual(expected);
});

test('an ambiguous zone is refused', () => {
  for (const timezone of ['BST', 'ist', 'PST', 'EST', 'CEST'])
    expect(() => recurrenceOf({ cron: '@daily', timezone })).toThrow('is not a time zone');
  for (const timezone of ['utc', 'GMT', 'CET', 'Japan', 'EST5EDT'])
    expect(recurrenceOf({ cron: '@daily', timezone }).rule).toBe(`cron @daily ${timezone}`);
});

test.each([
  ['0 12 * * ? *', '0 12 * * ?', [1, 2, 3]],
  ['0 12 ? * 2 *', '0 12 ? * MON', [4, 11, 18]],
  ['0 0 12 ? * 2', '0 0 12 ? * MON', [4, 11, 18]],
  ['0 0 12 ? * 6#3', '0 0 12 ? * FRI#3', [15, 19, 19]],
  ['0 0 12 ? * 6L', '0 0 12 ? * FRIL', [29, 26, 26]],
  ['0 12 */2 * MON', '0 12 */2 * +MON', [11, 25, 1]],
  ['0 12 */2 * MON', '0 12 1-31/2 * MON', [1, 3, 4]],
])('%s is ambiguous, unlike %s', (ambiguous, cron, days) => {
  expect(() => recurrenceOf({ cron: ambiguous })).toThrow('is ambiguous');
  const times = occurrences(recurrenceOf({ cron }), Date.parse('2027-01-01'), Date.parse('2027-04-01'));
  expect(times.slice(0, 3).map((time) => new Date(time).getUTCDate())).toEqual(days);
});

test.each([{ every: 1_000 }, { cron: '* * * * * *' }])(
  'the latest of a year of %j takes few steps',
  (options) => {
    const { rule, next } = recurrenceOf(options);
    let steps = 0;
    const counted = (time: number): number => {
      steps++;
      return next(time);
    };
    const now = Date.parse('2027-01-01');
    for (const late of [0, 999])
      expect(latestOccurrence({ rule, next: counted }, now - 365 * 86_400_000, now + late)).toBe(now);
    expect(steps).toBeLessThan(160);
  },
);

test('the ID of a job names its occurrence', () => {
  const occurrence = { schedule: 'a@b\n', at: 1_800_000_000_123 };
  expect(occurrenceOf({ id: jobIdOf(occurrence) })).toEqual(occurrence);
  for (const id of ['ada@example.com', 'a@2027-13-01T00:00:00.000Z'])
    expect(occurrenceOf({ id })).toBeUndefined();
});
