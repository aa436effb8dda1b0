import { utf8Decode } from '@flotilla/base';
import { expect, test } from 'vitest';
import { Appender, checkAppenders } from '../../support/store/appender.ts';
import { ClusterFixture } from '../../support/store/cluster.ts';

const LOAD_MS = 30;

/** A group on three stores whose disks are cold. Returns the keys that each store has prefetched. */
function startedCluster() {
  const cluster = ClusterFixture.start({ shardCount: 2 });
  cluster.join([1, 's1', 's2', 's3']);
  cluster.settled();
  cluster.put('first', 'x');
  cluster.time.advance(500);
  const prefetched = cluster.stores.map((store) => {
    const keys: string[] = [];
    const prefetch = (wanted: readonly Uint8Array[], done: () => void): boolean => {
      keys.push(...wanted.map((key) => utf8Decode(key.subarray(28))));
      cluster.time.set(LOAD_MS * (1 + (keys.length % 3)), done);
      return true;
    };
    Object.assign(store.state, { isCold: true, prefetch });
    return keys;
  });
  return { cluster, prefetched };
}

test('every replica prefetches the key of a write, and the leader that of a read, before using it', () => {
  const { cluster, prefetched } = startedCluster();
  const startMs = cluster.time.monoMs();
  cluster.put('written', 'x');
  const writtenMs = cluster.time.monoMs();
  expect(cluster.get('first')).toBe('x');
  expect(Math.min(writtenMs - startMs, cluster.time.monoMs() - writtenMs)).toBeGreaterThanOrEqual(LOAD_MS);
  cluster.time.advance(500);
  expect(prefetched.map((keys) => keys.join()).sort()).toEqual(['written', 'written', 'written,first']);
});

test('entries apply in order although their prefetches end out of order, also during a move', () => {
  const { cluster } = startedCluster();
  const appenders = ['a', 'b', 'c', 'd'].map((key) => new Appender(cluster, key));
  cluster.join([2, 's1', 's2', 's3']);
  cluster.settled();
  cluster.time.advance(1_000);
  checkAppenders(cluster, appenders);
  expect(cluster.fatal()).toEqual([]);
});
