import { equalBytes, Prng, startsWithBytes } from '@flotilla/base';
import { FilterKind, type WatchFilter } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { FilterIndex } from './filter-index.ts';
import { feedName } from './filter-pool.ts';

test('finds exactly the matching filters while filters come and go', () => {
  const random = new Prng(5);
  const randomKey = (): Uint8Array =>
    Uint8Array.from({ length: random.below(5) }, () => [0, 1, 255][random.below(3)] as number);
  const index = new FilterIndex<WatchFilter>();
  const filters = new Map<string, WatchFilter>();
  let matches = 0;
  for (let step = 0; step < 2_000; step++) {
    const filter = { kind: random.below(3) === 0 ? FilterKind.key : FilterKind.prefix, key: randomKey() };
    const known = filters.get(feedName(filter));
    expect(index.get(filter)).toBe(known);
    if (known === undefined) {
      index.add(filter);
      filters.set(feedName(filter), filter);
    } else {
      index.delete(known);
      filters.delete(feedName(filter));
    }
    const key = randomKey();
    const expected = [...filters.values()].filter((each) =>
      each.kind === FilterKind.key ? equalBytes(key, each.key) : startsWithBytes(key, each.key),
    );
    expect((index.matching(key) ?? []).map(feedName).sort()).toEqual(expected.map(feedName).sort());
    matches += expected.length;
  }
  expect(matches).toBeGreaterThan(2_000);
});
