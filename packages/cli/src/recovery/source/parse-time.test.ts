import { expect, test } from 'vitest';
import { parseTime } from './parse-time.ts';

const NOW = Date.parse('2026-03-15T15:00:00Z');

test.each([
  ['2026-03-15T14:30Z', '14:30:00.000'],
  ['2026-03-15 14:30:05 UTC', '14:30:05.000'],
  ['2026-03-15t14:30:05.5z', '14:30:05.500'],
  ['2026-03-15T20:00:05,123999999+05:30', '14:30:05.123'],
  ['2026-03-15 06:30:05 -0800', '14:30:05.000'],
  [' 2026-03-15 15:30:05+01\r', '14:30:05.000'],
  ['1.5h ago', '13:30:00.000'],
  ['10 minutes ago', '14:50:00.000'],
  ['1h30m ago', '13:30:00.000'],
  ['1 hour 2 mins 3s 500ms ago', '13:57:56.500'],
])('%j is %s', (text, time) => {
  expect(parseTime(text, NOW)).toBe(Date.parse(`2026-03-15T${time}Z`));
});

test.each([
  ['2026-03-15T14:30:00', 'no time zone'],
  ['2026-03-15T16:00Z', 'in the future'],
  ...['ten minutes', '1h30', '1 month', '1M', '1 2m', '-5m'].map((age) => [`${age} ago`, 'not a duration']),
  ...['', '2026-03-15', '2026-02-30T00:00Z', '2026-03-14T25:00Z', '03/04/2026', '10m'].map((text) => [
    text,
    'not a time',
  ]),
])('%j is refused', (text, problem) => {
  expect(() => parseTime(text as string, NOW)).toThrow(problem);
});

test('a clock that is behind the backups allows their times, but no relative one', () => {
  expect(parseTime('2026-03-15T16:00Z', NOW, NOW + 3_600_000)).toBe(NOW + 3_600_000);
  expect(parseTime('1s ago', NOW, NOW + 60_000)).toBe(NOW - 1_000);
  expect(() => parseTime('1s ago', NOW, NOW + 60_001)).toThrow('clock is behind');
});
