import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseStrictJson } from './strict-json.ts';

test.each([
  ['{"a":1,\n "a":2}', 'line 2, column 2: the field "a" appears twice'],
  ['[{"b":{"a":"\\\\","\\u0061":2}}]', 'the field "a" appears twice'],
  ['{"__proto__":1,"__proto__":2}', 'appears twice'],
  ['{"a":[\n1,\n]}', 'line 2, column 2: not JSON: remove the comma before "]"'],
  ['{"a":1\n"b":2}', 'line 2, column 1: not JSON: expected a comma'],
  ['{ // note\n}', 'remove the comment'],
  ["{'a':1}", 'straight double quotes'],
  ['{a:1}', 'a field name in double quotes'],
  ['{\u00a0}', 'no-break space'],
  ['["C:\\data"]', 'backslash'],
  ['```json\n{}\n```', 'code fence'],
  ['[True]', 'found "True"'],
  ['{}{}', 'expected the end'],
  ['[[]', 'the text ends'],
  ['', 'the text ends before a value'],
])('%j is refused with its cause', (text, cause) => {
  expect(() => parseStrictJson(text)).toThrow(cause);
});

test('only fields of one object, down to the given depth, count as repeated', () => {
  expect(parseStrictJson('{"a":{"a":"a"},"b":[{"a":1},{"a":"\\":"}]}')).toHaveProperty('a.a', 'a');
  expect(parseStrictJson('{"a":{"b":1,"b":2}}', 1)).toEqual({ a: { b: 2 } });
  expect(() => parseStrictJson('['.repeat(100_000))).toThrow('the text ends');
});

test('valid JSON is accepted, and an error after it is located exactly', async () => {
  const property = fc.property(fc.json(), (json) => {
    expect(parseStrictJson(json)).toEqual(JSON.parse(json));
    expect(() => parseStrictJson(`[${json},\n?]`)).toThrow('line 2, column 1');
  });
  await fc.assert(property, { seed: 1 });
});
