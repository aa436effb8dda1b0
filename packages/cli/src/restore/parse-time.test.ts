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
])('%j is %s', (text, time) => {
  expect(parseTime(text, NOW)).toBe(Date.parse(`2026-03-15T${time}Z`));
});

test.each([
  ['2026-03-15T14:30:00', 'no time zone'],
  ['2026-03-15T16:00Z', 'in the future'],
  ['ten minutes ago', 'not a duration'],
  ...['', '2026-03-15', '2026-02-30T00:00Z', '2026-03-14T25:00Z', '03/04/2026', '10m'].map((text) => [
    text,
    'not a time',
  ]),
])('%j is refused', (text, problem) => {
  expect(() => parseTime(text as string, NOW)).toThrow(problem);
});
