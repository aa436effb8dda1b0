import { expect, test } from 'vitest';
import { dataHash } from './data-hash.ts';
import { encodeValue } from './value-codec.ts';

const hashOf = (value: unknown): number => dataHash(encodeValue(value, 3));

/** Distinct values with every type and width that the codec writes. */
const samples: readonly unknown[] = [
  ...[null, undefined, true, false, 0, -0, 1.5, Buffer.of(1), '\ufeff', Object.create(null), new Array(1)],
  ...[1, 100, 200, 40_000, 2 ** 31, 2 ** 40].flatMap((number) => [number, -number]),
  ...[1_000, 1_001, -1].map((ms) => new Date(ms)),
  ...[0, 1, 2, 3, 4, 40, 300, 66_000].flatMap((length) => [
    'x'.repeat(length),
    new Uint8Array(length),
    new Array(length).fill(0),
    Object.fromEntries(Array.from({ length }, (_, at) => [`k${at}`, at])),
  ]),
];

test('the order of keys has no effect at any depth', () => {
  for (const a of samples)
    expect(hashOf([{ a, b: { c: 1, d: 2 } }, 3])).toBe(hashOf([{ b: { d: 2, c: 1 }, a }, 3]));
});

test('other data has another hash', () => {
  const values = [
    ...samples.flatMap((sample) => [
      [sample, 7],
      [sample, 8],
    ]),
    ...[{ a: 1, b: 2 }, { a: 2, b: 1 }, { a: 'b' }, { b: 'a' }, { a: { b: 1 } }, { b: { a: 1 } }],
    ...[[1, 2], [2, 1], [[1], 2], [[1, 2]], 'abcde', 'abcdf', 'bacde'],
  ];
  expect(new Set(values.map(hashOf)).size).toBe(values.length);
});

test('the hash never changes, because nodes store and compare it', () => {
  expect(hashOf(samples)).toMatchInlineSnapshot(`2580304292`);
});
