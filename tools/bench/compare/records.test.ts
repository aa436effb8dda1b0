import { expect, test } from 'vitest';
import { repeatedRecords } from './records.ts';

test('a whole copy sorts between two instances of a record', () => {
  const lines = [
    { key: 'a', value: { size: 1 } },
    { key: 'b', value: 'x'.repeat(2 ** 21) },
  ];
  const records = repeatedRecords(lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
  expect([0, 1, 2, 3].map((number) => records.keyAt(number))).toEqual(['0/a', '0/b', '1/a', '1/b']);
  expect(Buffer.from(records.valueAt(2)).toString()).toBe('{"size":1}');
  expect(records.valueAt(3).length).toBe(2 ** 21);
});

test.each([
  ['', 'line 1 is not a record'],
  ['{"key":"a","value":1}\n{"key":"b"}', 'line 2 is not a record: it needs "key" and "value"'],
  ['{"key":"a","value":1}', 'use at least 2 MiB'],
])('%j is refused', (text, message) => {
  expect(() => repeatedRecords(text)).toThrow(message);
});
