import { utf8Decode } from '@flotilla/base';
import { expect, test } from 'vitest';
import { MoveBench } from './moves-bench.ts';

const LOAD_MS = 30;

/** A group on three stores whose disks are cold. Returns the keys that each store has prefetched. */
function coldBench() {
  const bench = MoveBench.with({ shardCount: 2 });
  bench.join([1, 's1', 's2', 's3']);
  bench.settled();
  bench.put('first', 'x');
  bench.time.advance(500);
  const prefetched = bench.stores.map((store) => {
    const keys: string[] = [];
    const prefetch = (wanted: readonly Uint8Array[], done: () => void): boolean => {
      keys.push(...wanted.map((key) => utf8Decode(key.subarray(28))));
      bench.time.set(LOAD_MS * (1 + (keys.length % 3)), done);
      return true;
    };
    Object.assign(store.state, { isCold: true, prefetch });
    return keys;
  });
  return { bench, prefetched };
}

test('every replica prefetches the key of a write, and the leader that of a read, before using it', () => {
  const { bench, prefetched } = coldBench();
  const startMs = bench.time.monoMs();
  bench.put('written', 'x');
  const writtenMs = bench.time.monoMs();
  expect(bench.get('first')).toBe('x');
  expect(Math.min(writtenMs - startMs, bench.time.monoMs() - writtenMs)).toBeGreaterThanOrEqual(LOAD_MS);
  bench.time.advance(500);
  expect(prefetched.map((keys) => keys.join()).sort()).toEqual(['written', 'written', 'written,first']);
});

test('entries apply in order although their prefetches end out of order, also during a move', () => {
  const { bench } = coldBench();
  const appenders = ['a', 'b', 'c', 'd'].map((key) => bench.appender(key));
  bench.join([2, 's1', 's2', 's3']);
  bench.settled();
  bench.time.advance(1_000);
  bench.check(appenders);
  expect(bench.fatal()).toEqual([]);
});
