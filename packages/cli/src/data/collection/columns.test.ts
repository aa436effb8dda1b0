import { expect, test } from 'vitest';
import { timeZoneOf } from '../transfer/time-zone.ts';
import { Columns } from './columns.ts';
import type { ColumnType } from './flags.ts';

const PLAIN = { camelCase: false, omitNulls: false };

/** `source` is a cell of a table, or JSON in an array. */
function converted(source: string | [json: string], type?: ColumnType, zone?: string): string {
  const types = new Map(type && [['a', type]]);
  const columns = new Columns({ ...PLAIN, types, ...(zone && { timeZone: timeZoneOf(zone) }) }, []);
  const isCell = typeof source === 'string';
  return columns
    .recordOf([{ name: 'a', text: isCell ? JSON.stringify(source) : source[0] }], isCell)
    .slice(5, -1);
}

test.each<[string | [string], ColumnType | undefined, string]>([
  ['9007199254740993', 'number', '9007199254740993'],
  ['9007199254740993', 'text', '"9007199254740993"'],
  [['9007199254740993'], 'text', '"9007199254740993"'],
  [['9007199254740991'], undefined, '9007199254740991'],
  [['"17"'], undefined, '"17"'],
  ['007', undefined, '"007"'],
  ['[draft] title', undefined, '"[draft] title"'],
  ['f', 'boolean', 'false'],
  ['TRUE', 'boolean', 'true'],
  ['{"b": [1.50, 9007199254740993]}', 'json', '{"b":[1.50,9007199254740993]}'],
  [['"s"'], 'json', '"s"'],
  [['null'], 'ms', 'null'],
  ['2024-01-02 03:04:05.678901+02', 'iso', '"2024-01-02T01:04:05.678Z"'],
  [['"1969-12-31T23:59:59.5+00:00"'], 'ms', '-500'],
  ['2024-01-02T03:04:05.678Z', undefined, '"2024-01-02T03:04:05.678Z"'],
])('%j as %s is %s', (source, type, expected) => {
  expect(converted(source, type)).toBe(expected);
});

test.each<[string | [string], ColumnType | undefined, string]>([
  ['17', undefined, '--types a=number'],
  ['t', undefined, '--types a=boolean'],
  ['{"b": 1}', undefined, '--types a=json'],
  [['9007199254740993'], undefined, 'can be text or number'],
  [['"2024-01-02T03:04:05+00:00"'], undefined, 'can be iso, ms or text'],
  ['1,5', 'number', 'not a number'],
  ['NaN', 'number', 'not a number'],
  ['maybe', 'boolean', 'not a boolean'],
  ['{1,2}', 'json', 'row_to_json'],
  ['2024-01-02 03:04:05', 'iso', '--time-zone UTC'],
  ['2023-02-29 03:04:05+00', 'iso', 'not a time:'],
  ['01/02/2024', 'ms', 'not a time:'],
])('a value that is ambiguous or invalid is refused: %j as %s', (source, type, advice) => {
  expect(() => converted(source, type)).toThrow(advice);
});

test('a time without a zone is in that of the option', () => {
  expect(converted('2024-07-01 12:00:00', 'iso', 'Europe/Paris')).toBe('"2024-07-01T10:00:00.000Z"');
});

test('columns are renamed, and two cannot become one field', () => {
  const columns = new Columns(
    { camelCase: true, omitNulls: true, rename: new Map([['user_id', 'owner']]) },
    [],
  );
  const row = (...names: string[]) => names.map((name) => ({ name, text: name === 'gone' ? 'null' : '1' }));
  expect(columns.recordOf(row('_id', 'user_id', 'line_2_at', 'gone'), false)).toBe(
    '{"_id":1,"owner":1,"line2At":1}',
  );
  expect(() => columns.recordOf(row('a_b', 'aB'), false)).toThrow('two columns would be the field "aB"');
});
