import { compareBytes, Prng, prefixEnd, startsWithBytes } from '@flotilla/base';
import { expect, test } from 'vitest';
import { PrefixSet } from './prefix-set.ts';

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
    const set = new PrefixSet(prefixes);
    const others = keys.filter((key) => !prefixes.some((prefix) => startsWithBytes(key, prefix)));
    expect(keys.filter((key) => !set.has(key))).toEqual(others);
    expect(prefixes.filter((prefix) => !set.hasRange(prefix, prefixEnd(prefix)))).toEqual([]);
    const leaks = (from: Uint8Array, to: Uint8Array | undefined): boolean =>
      set.hasRange(from, to) &&
      others.some((key) => compareBytes(key, from) >= 0 && (to === undefined || compareBytes(key, to) < 0));
    expect(bounds.filter((from) => [...bounds, undefined].some((to) => leaks(from, to)))).toEqual([]);
  }
});
