import { must, utf8Encode } from '@flotilla/base';
import { WatchStream } from '@flotilla/client/core';
import { hostTuning } from '@flotilla/host';
import { FilterKind } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';

const STORES = ['s1', 's2', 's3'] as const;

test('an isolated leader does not confirm that a watch is current', { timeout: 60_000 }, () => {
  const cluster = ClusterFixture.start({ count: 3, shardCount: 1, tuning: { leaseEnabled: true } });
  cluster.join([1, ...STORES]);
  cluster.settled();
  const filter = { kind: FilterKind.key, key: utf8Encode('k') };
  const streams = Array.from({ length: 20 }, () => new WatchStream(cluster.core, { filter }, () => {}));
  for (const stream of streams) stream.start();
  cluster.until(() => streams.every(({ startCursor }) => startCursor !== undefined));
  const isStore = (name: string): boolean => STORES.some((store) => store === name);
  cluster.delayMs = (from, to) => (isStore(from) && isStore(to) ? 600_000 : 0.3);
  const isolatedAtMs = cluster.core.ports.clock.monoMs();
  // A watch sends its first poll when it is read, so some polls arrive between the lease's end and the leader's.
  for (const stream of streams) {
    stream.take();
    cluster.run(hostTuning.leaseMs / 5);
  }
  expect(must(streams[0], 'a watch').confirmedAtMs).toBeGreaterThanOrEqual(isolatedAtMs);
  expect(Math.max(...streams.map(({ confirmedAtMs }) => confirmedAtMs))).toBeLessThan(
    isolatedAtMs + hostTuning.leaseMs,
  );
});
