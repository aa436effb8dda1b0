import { describe, expect, test } from 'vitest';
import { limits } from '../limits.ts';
import { parseAtomicRequest } from './atomic-request.ts';
import { duration } from './fields.ts';
import { checkJsonSize } from './json-size.ts';

describe('the size of a request', () => {
  const nested = (depth: number): string => `${'[ '.repeat(depth)}${']'.repeat(depth)}`;
  const list = (length: number, item: string): string => `[${Array(length).fill(item)}]`;

  test('may reach the limit of nesting', () => {
    expect(() => checkJsonSize(nested(limits.jsonDepth))).not.toThrow();
    expect(() => checkJsonSize(nested(limits.jsonDepth + 1))).toThrow('more than 1000 levels');
    expect(() => checkJsonSize('['.repeat(limits.jsonDepth + 1))).toThrow('more than 1000 levels');
  });

  test.each([
    ['""', 1],
    ['{ }', 1],
    ['"[,\\"{,"', 1],
    ['{"a": []}', 2],
    ['[[], "", {}]', 4],
    ['[0, true, null]', 1],
  ])('may reach the limit of elements with %s, which has %i', (item, elements) => {
    const length = limits.jsonElements / elements;
    expect(() => checkJsonSize(list(length, item))).not.toThrow();
    expect(() => checkJsonSize(`[{},${list(length, item).slice(1)}`)).toThrow('more than 200000 fields');
  });

  test('admits values that are long arrays of numbers', () => {
    const vector = list(1536, '0.12345');
    const writes = list(200, `{"type":"put","key":"a","value":${vector}}`);
    expect(parseAtomicRequest(`{"writes":${writes}}`).writes.at(-1)).toMatchObject({ value: vector });
  });

  test('admits the most checks and writes with the most fields', () => {
    const checks = list(limits.transactionKeys, '{"key":"a","version":1}');
    const writes = list(
      limits.transactionKeys,
      '{"type":"increment","key":"a","by":1,"min":0,"max":9,"ttl":1}',
    );
    expect(parseAtomicRequest(`{"checks":${checks},"writes":${writes}}`).writes).toHaveLength(
      limits.transactionKeys,
    );
  });
});

test.each([
  ['1m0s', 60_000],
  ['1h2m3.5s', 3_723_500],
  ['999.876ms', 1000],
  ['750µs', 1],
  ['0s', 0],
  ['1.1h', 3_960_000],
  [' 7d ', 604_800_000],
  ['250', 250],
  ['-1s', undefined],
  ['1m30', undefined],
  ['1m 30s', undefined],
  ['', undefined],
])('the duration "%s" is %s ms', (text, ms) => {
  expect(duration(0).safeParse(text).data).toBe(ms);
});
