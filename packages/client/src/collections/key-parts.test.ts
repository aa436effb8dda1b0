import { Buffer } from 'node:buffer';
import { Prng } from '@flotilla/base';
import { expect, test } from 'vitest';
import { decodeParts, encodePart } from './key-parts.ts';

const byBytes = (left: string, right: string): number =>
  Buffer.compare(Buffer.from(left), Buffer.from(right));
const random = new Prng(1);
const characters = [...'\0\n !"#$%&-./09Aaz{|}~\x7fé\uffff😀'];
const texts = Array.from({ length: 2_000 }, () =>
  Array.from({ length: random.below(4) }, () => characters[random.below(characters.length)]).join(''),
);
const numbers = Array.from(
  { length: 2_000 },
  () => (random.below(2_001) - 1_000) * 10 ** (random.below(70) - 35),
);
numbers.push(Number.MAX_VALUE, -Number.MAX_VALUE, Number.MIN_VALUE, -Number.MIN_VALUE, -1, -1.5, -1.55, 0);
const values = [
  ...[...new Set(numbers)].sort((left, right) => left - right),
  ...[...new Set(texts)].sort(byBytes),
];

test('parts sort as their values do, whatever follows them', () => {
  const parts = [null, false, true, ...values].map(
    (value, at) => `${encodePart(value)}${at % 2 ? '-#' : '~~#'}`,
  );
  expect(parts.toSorted(byBytes)).toEqual(parts);
  expect(parts.filter((part) => /[{}]|#.*#.*#/s.test(part))).toEqual([]);
});

test('text and numbers return unchanged, including integers beyond 2^53', () => {
  const all = [...values, JSON.rawJSON('9007199254740993'), JSON.rawJSON('-9007199254740993')];
  expect(decodeParts(all.map(encodePart).join(''))).toEqual(all);
});

test('equal values have one part, and other types have none', () => {
  expect([-0, undefined, 12n, JSON.rawJSON('1.20E1'), new Date(0)].map(encodePart)).toEqual([
    'a0#',
    '-#',
    'b12#',
    'b12#',
    '~1970-01-01T00:00:00.000Z#',
  ]);
  for (const value of [[], {}, Number.NaN, 1 / 0, '\ud800', new Date(Number.NaN)])
    expect(encodePart(value)).toBeUndefined();
});
