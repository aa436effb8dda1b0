import { Prng } from '@flotilla/base';
import { expect, test, vi } from 'vitest';
import { outside } from './key-ranges.ts';

const KEYS = Array.from({ length: 12 }, (_, key) => key);

function within(key: number, from: Uint8Array, to: Uint8Array | undefined): boolean {
  return key >= (from[0] as number) && key < (to?.[0] ?? KEYS.length);
}

test('outside visits exactly the keys outside the ranges, in order, even if the ranges overlap', () => {
  const random = new Prng(1);
  const range = (): { from: Uint8Array; to: Uint8Array } => {
    const from = random.below(KEYS.length);
    return { from: Uint8Array.of(from), to: Uint8Array.of(from + 1 + random.below(6)) };
  };
  for (let round = 0; round < 2_000; round++) {
    const ranges = Array.from({ length: random.below(5) }, range);
    const { from, to: bound } = range();
    const to = random.below(3) === 0 ? undefined : bound;
    const reverse = random.below(2) === 0;
    const keys = reverse ? KEYS.toReversed() : KEYS;
    const walk = (begin: Uint8Array, end: Uint8Array | undefined): number[] =>
      keys.filter((key) => within(key, begin, end));
    const wanted = walk(from, to).filter((key) => !ranges.some((each) => within(key, each.from, each.to)));
    const watched = vi.fn(walk);
    expect([...outside(ranges, from, to, reverse, watched)]).toEqual(wanted);
    expect(watched.mock.results.flatMap(({ value }) => value)).toEqual(wanted);
  }
});
