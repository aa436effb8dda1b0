import { expect, test } from 'vitest';
import {
  formatBytes,
  formatChoices,
  formatCount,
  formatDuration,
  formatList,
  formatRoundedDuration,
  plural,
} from './format.ts';

test.each([
  [0, '0 B'],
  [12.4, '12 B'],
  [1023, '1023 B'],
  [1023.5, '1.0 KiB'],
  [1536, '1.5 KiB'],
  [10_239, '10 KiB'],
  [2 ** 20 - 1, '1.0 MiB'],
  [2 ** 30 - 1, '1.0 GiB'],
  [5 * 2 ** 30, '5.0 GiB'],
  [2 ** 40 - 1, '1.0 TiB'],
  [2 ** 50 - 1, '1.0 PiB'],
])('formats %d bytes as %s', (bytes, text) => {
  expect(formatBytes(bytes)).toBe(text);
});

test.each([
  [40, '0.0 s', '40 ms'],
  [999.6, '1.0 s', '1 s'],
  [1_234, '1.2 s', '1 s'],
  [9_999, '10 s', '10 s'],
  [12_345, '12 s', '12 s'],
  [59_700, '1 min 0 s', '60 s'],
  [119_700, '2 min 0 s', '2 min'],
  [125_000, '2 min 5 s', '2 min'],
  [3_599_700, '1 h 0 min', '60 min'],
  [3_900_000, '1 h 5 min', '65 min'],
  [10_799_999, '3 h 0 min', '3 h'],
  [172_799_999, '48 h 0 min', '2 days'],
])('formats %d ms as %s, or roughly %s', (ms, text, rounded) => {
  expect([formatDuration(ms), formatRoundedDuration(ms)]).toEqual([text, rounded]);
});

test('no duration contains 60 seconds or 60 minutes', () => {
  const texts = Array.from({ length: 30_000 }, (_, step) => formatDuration(step * 250));
  expect(texts.filter((text) => /\b60 /.test(text))).toEqual([]);
});

test('the noun agrees with the rounded count', () => {
  expect([999, 999.5, 12_345_678].map(formatCount)).toEqual(['999', '1,000', '12,345,678']);
  expect([0, 1, 1.2, 1_000].map((count) => plural(count, 'key'))).toEqual([
    '0 keys',
    '1 key',
    '1 key',
    '1,000 keys',
  ]);
  expect(plural(2, 'entry', 'entries')).toBe('2 entries');
});

test('lists are truncated after eight items, but choices are not', () => {
  expect([[], [1], [1, 2, 3]].map(formatList)).toEqual(['', '1', '1, 2 and 3']);
  expect(formatList([...'abcdefghij'])).toBe('a, b, c, d, e, f, g, h and 2 more');
  expect(formatChoices([...'abcdefghij'])).toBe('a, b, c, d, e, f, g, h, i or j');
});
