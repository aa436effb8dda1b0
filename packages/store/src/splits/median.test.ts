import { compareBytes, Prng, utf8Encode } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import { boundaryOf, HASH_RULE, hashedExtent, keyRule, type SplitRule } from '@flotilla/wire/internal/extent';
import { expect, test } from 'vitest';
import { divideRequests, medianSearch } from './median.ts';

const ORDERED = hashedExtent(0, 1);
const HASHED = hashedExtent(0, 2);
/** All keys are in `HASHED`, and their last byte selects the half. */
const hasher = { hash: (key: Uint8Array) => 2 * (key.at(-1) ?? 0) } as Hasher;

const at = (key: string): SplitRule => keyRule(utf8Encode(key));
const series = (prefix: string, first: number, length: number): Uint8Array[] =>
  Array.from({ length }, (_, index) => utf8Encode(`${prefix}${first + index}`));
const repeated = (key: string, count: number): Uint8Array[] => new Array(count).fill(utf8Encode(key));

test.each<[string, Record<string, number>, SplitRule | undefined]>([
  ['the shortest separator', { ant: 1, apple: 1, apricot: 1, bee: 1 }, at('apr')],
  ['a boundary by weight', { a: 1, b: 1, c: 1, d: 3 }, at('d')],
  ['the start of a tag', { a: 3, 'b{t}1': 2, 'b{t}2': 3, c: 2 }, at('b')],
  ['the end of a tag', { a: 2, 'b{t}1': 3, 'b{t}2': 2, c: 3 }, at('c')],
  ['a shorter boundary near the median', { ant: 41, bee: 9, beetle: 50 }, at('b')],
  ['the nearer of two short boundaries', { a: 42, b: 13, c: 45 }, at('c')],
  ['no short boundary far from it', { ant: 30, bee: 20, beetle: 50 }, at('beet')],
  [
    'the end of a long name',
    { a: 25, [`${'t'.repeat(32)}/1`]: 25, [`${'t'.repeat(32)}/2`]: 30, z: 20 },
    at('t'),
  ],
  ['a tenth', { a: 1, b: 9 }, at('b')],
  ['no smaller part', { a: 1, b: 10 }, undefined],
  ['nothing in one record', { a: 10 }, undefined],
  ['nothing in one tag', { '{t}1': 1, '{t}2': 1 }, undefined],
  ['nothing beyond 256 bytes', { [`${'k'.repeat(256)}1`]: 1, [`${'k'.repeat(256)}2`]: 1 }, undefined],
])('the search finds %s', (_, weights, rule) => {
  const total = Object.values(weights).reduce((sum, weight) => sum + weight);
  const search = medianSearch(ORDERED, hasher, total, 0.1);
  for (const [key, weight] of Object.entries(weights)) if (!search.add(utf8Encode(key), weight)) break;
  expect(search.rule).toEqual(rule);
});

test.each([1, 2, 3, 4, 5])('a boundary between random tokens shows one digit, with seed %d', (seed) => {
  const random = new Prng(seed);
  const token = (): string => Array.from({ length: 64 }, () => random.below(16).toString(16)).join('');
  const keys = Array.from({ length: 500 }, token)
    .flatMap((each) =>
      ['cart', 'csrf', 'seen', 'user'].map((field) => utf8Encode(`session/${each}/${field}`)),
    )
    .sort(compareBytes);
  const search = medianSearch(ORDERED, hasher, keys.length, 0.1);
  keys.every((key) => search.add(key, 1));
  expect(boundaryOf(search.rule as SplitRule)).toHaveLength('session/'.length + 1);
});

test('the search ends once no boundary can be better', () => {
  const search = medianSearch(ORDERED, hasher, 100, 0.1);
  expect(series('k', 100, 100).findIndex((key) => !search.add(key, 1))).toBe(61);
});

const even = series('k', 100, 100);
const withHotKey = (count: number): Uint8Array[] => [...repeated('a', count), ...even.slice(count)];

const TENANT = `t/${'0'.repeat(36)}/`;
const withTenant = (count: number): Uint8Array[] => [...even.slice(count), ...series(TENANT, 100, count)];

test.each([
  ['a tenant with a long name', ORDERED, withTenant(74), withTenant(76), at(`${TENANT}12`)],
  ['even requests', ORDERED, even, even, at('k15')],
  ['ascending keys', ORDERED, even, series('k', 200, 100), 'ascending-keys'],
  [
    'a queue',
    ORDERED,
    [...series('q', 100, 50), ...series('q', 700, 50)],
    [...series('q', 150, 50), ...series('q', 750, 50)],
    'ascending-keys',
  ],
  [
    'steady keys before a log',
    ORDERED,
    [...even, ...series('q', 100, 100)],
    [...even, ...series('q', 200, 100)],
    at('q'),
  ],
  ['descending keys', ORDERED, series('k', 200, 100), even, 'ascending-keys'],
  ['a hot key', ORDERED, withHotKey(80), withHotKey(80), 'hot-key'],
  ['a key that is hot in the second sample', ORDERED, withHotKey(75), withHotKey(76), 'hot-key'],
  ['hashed ascending keys', HASHED, even, series('k', 200, 100), HASH_RULE],
  ['a hashed tag', HASHED, series('{t}', 0, 100), series('{t}', 0, 100), 'hot-key'],
])('the division of %s', (_, extent, first, second, result) => {
  expect(divideRequests(extent, hasher, first, second)).toEqual(result);
});
