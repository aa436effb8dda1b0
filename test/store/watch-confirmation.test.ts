import { must, utf8Encode } from '@flotilla/base';
import { WatchStream } from '@flotilla/client/core';
import { hostTuning } from '@flotilla/host';
import { FilterKind } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { MoveBench } from './moves-bench.ts';

const STORES = ['s1', 's2', 's3'] as const;

test('an isolated leader does not confirm that a watch is current', { timeout: 60_000 }, () => {
  const bench = MoveBench.with({ count: 3, shardCount: 1 });
  bench.join([1, ...STORES]);
  bench.settled();
  const filter = { kind: FilterKind.key, key: utf8Encode('k') };
  const streams = Array.from({ length: 20 }, () => new WatchStream(bench.core, { filter }, () => {}));
  for (const stream of streams) stream.start();
  bench.until(() => streams.every(({ startCursor }) => startCursor !== undefined));
  const isStore = (name: string): boolean => STORES.some((store) => store === name);
  bench.delayMs = (from, to) => (isStore(from) && isStore(to) ? 600_000 : 0.3);
  const isolatedAtMs = bench.core.ports.clock.monoMs();
  // A watch sends its first poll when it is read, so some polls arrive between the lease's end and the leader's.
  for (const stream of streams) {
    stream.take();
    bench.run(hostTuning.leaseMs / 5);
  }
  expect(must(streams[0], 'a watch').confirmedAtMs).toBeGreaterThanOrEqual(isolatedAtMs);
  expect(Math.max(...streams.map(({ confirmedAtMs }) => confirmedAtMs))).toBeLessThan(
    isolatedAtMs + hostTuning.leaseMs,
  );
});
