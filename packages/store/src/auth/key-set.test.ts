import { compareBytes, EMPTY_BYTES, Prng, prefixEnd, startsWithBytes, utf8Encode } from '@flotilla/base';
import { expect, test } from 'vitest';
import { KeySet } from './key-set.ts';

function keysUpTo(length: number): number[][] {
  return length === 0
    ? [[]]
    : [[], ...[0, 1, 254, 255].flatMap((byte) => keysUpTo(length - 1).map((rest) => [byte, ...rest]))];
}

test('agrees with a linear search, and accepts no range that holds another key', () => {
  const random = new Prng(1);
  const [bounds = [], keys = []] = [2, 3].map((length) =>
    keysUpTo(length).map((key) => Uint8Array.from(key)),
  );
  for (let round = 0; round < 100; round++) {
    const prefixes = bounds.filter(() => random.below(6) === 0);
    const set = new KeySet(prefixes);
    const others = keys.filter((key) => !prefixes.some((prefix) => startsWithBytes(key, prefix)));
    expect(keys.filter((key) => !set.has(key))).toEqual(others);
    expect(prefixes.filter((prefix) => !set.hasRange(prefix, prefixEnd(prefix)))).toEqual([]);
    const leaks = (from: Uint8Array, to: Uint8Array | undefined): boolean =>
      set.hasRange(from, to) &&
      others.some((key) => compareBytes(key, from) >= 0 && (to === undefined || compareBytes(key, to) < 0));
    expect(bounds.filter((from) => [...bounds, undefined].some((to) => leaks(from, to)))).toEqual([]);
  }
});

test.each([
  ['f', ['f', 'flotilla/job', 'flotilla/lock', 'flotilla/lock0', 'flotilla/lock/f1', 'flotilla/election/f1']],
  ['flotilla/', ['flotilla/job', 'flotilla/lock', 'flotilla/lock0']],
  ['flotilla/lock/', ['flotilla/lock/', 'flotilla/lock/b', 'flotilla/lock/f1']],
  ['b', ['flotilla/lock/b', 'flotilla/election/b']],
])('the prefix %s covers locks and elections by their names', (prefix, covered) => {
  const set = new KeySet([utf8Encode(prefix)]);
  const keys = [
    ...['f', 'flotilla/job', 'flotilla/lock', 'flotilla/lock0', 'g'],
    ...['flotilla/lock/', 'flotilla/election/'].flatMap((space) =>
      ['', 'b', 'f1'].map((name) => space + name),
    ),
  ];
  expect(keys.filter((key) => set.has(utf8Encode(key)))).toEqual(covered);
});

test('the empty prefix covers every key', () => {
  expect(new KeySet([EMPTY_BYTES]).hasRange(EMPTY_BYTES, undefined)).toBe(true);
});
