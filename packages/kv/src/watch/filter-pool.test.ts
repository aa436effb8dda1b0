import { Prng } from '@flotilla/base';
import { decodeFilter, encodeFilter, FilterKind } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { bytes } from '../testing/rig.ts';
import { FilterPool, feedName, type PooledFilter } from './filter-pool.ts';

test('a pool passes every key that matches a filter, and few others, while filters come and go', () => {
  const random = new Prng(1);
  const pool = new FilterPool();
  const held: PooledFilter[] = [];
  for (let count = 0; count < 3_000; count++) {
    held.push(
      pool.acquire({
        kind: random.chance(0.5) ? FilterKind.key : FilterKind.prefix,
        key: bytes(`job/${count}/`),
      }),
    );
    if (random.chance(0.6)) pool.release(held.splice(random.below(held.length), 1)[0] as PooledFilter);
  }
  expect(held.filter(({ key }) => !pool.mayMatch(key) || !pool.mayMatch(Uint8Array.of(...key, 0)))).toEqual(
    [],
  );
  const others = Array.from({ length: 1_000 }, (_, at) => bytes(`job/${at}-other`));
  expect(others.filter((key) => pool.mayMatch(key)).length).toBeLessThan(150);
  for (const filter of held) pool.release(filter);
  expect(pool.bytes).toBe(0);
  pool.acquire({ kind: FilterKind.prefix, key: bytes('') });
  expect(others.every((key) => pool.mayMatch(key))).toBe(true);
});

test('a pool decodes and names each filter, even if its buffer is reused', () => {
  const pool = new FilterPool();
  const buffer = new Uint8Array(2);
  const first = { kind: FilterKind.prefix, key: bytes('a') };
  const others = [
    { ...first, key: bytes('b') },
    { ...first, previous: true },
    { ...first, kind: FilterKind.key },
  ];
  for (const other of [...others.map(encodeFilter), Uint8Array.of(0, 0)]) {
    for (const encoded of [encodeFilter(first), other, other]) {
      buffer.set(encoded);
      const filter = pool.decode(buffer);
      expect(filter).toEqual(decodeFilter(encoded));
      for (const each of [filter ?? first, first]) expect(pool.acquire(each).name).toBe(feedName(each));
    }
  }
});
