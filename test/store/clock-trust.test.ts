import { expect, test, vi } from 'vitest';
import { MoveBench } from './moves-bench.ts';

vi.setConfig({ testTimeout: 60_000 });

const NEAR = ['s1', 's2', 's3'];
const FAR = ['s4', 's5', 's6'];
const TTL_MS = 3_000;

/** The far stores hold no replica. */
function withFarStores(): MoveBench {
  const bench = MoveBench.with({ count: 6, shardCount: 1 });
  bench.join([1, 's1', 's2', 's3']);
  bench.settled();
  bench.put('k', 'opens a session');
  return bench;
}

function expectFullTtl(bench: MoveBench, change: () => void): void {
  bench.put('lock', 'held', TTL_MS);
  change();
  bench.run(TTL_MS - 500);
  bench.put('k', 'advances log time');
  expect(bench.get('lock')).toBe('held');
  bench.run(2_000);
  expect(bench.get('lock')).toBeUndefined();
}

test.each([
  [FAR, NEAR],
  [NEAR, FAR],
])('delay from %j to %j is not taken for clock skew', (senders, receivers) => {
  const bench = withFarStores();
  // The delay grows gradually, so that the connections stay up.
  for (let delayMs = 1_000; delayMs <= 12_000; delayMs += 1_000) {
    bench.hub.policy = {
      route: (from, to) => (senders.includes(from) && receivers.includes(to) ? delayMs : 0.3),
    };
    bench.run(2_000);
  }
  bench.run(15_000);
  for (const { node, events } of bench.stores) {
    expect(events.filter((line) => line.startsWith('clock-off'))).toEqual([]);
    expect(Math.abs(node.figures().clockAheadMs)).toBeLessThan(1);
  }
});

test('a TTL lasts when half of the clocks are set back and their stores then stop', () => {
  const bench = withFarStores();
  for (const id of FAR) bench.store(id).wallOffsetMs = -12_000;
  bench.run(16_000);
  expect(bench.store('s1').node.figures().clockAheadMs).toBeCloseTo(12_000, -1);
  expectFullTtl(bench, () => {
    for (const id of FAR) bench.store(id).crash();
  });
});

test('a TTL lasts when a leader whose clock was set back is replaced', () => {
  const bench = withFarStores();
  bench.run(10_000);
  const wrong = bench.leader(1);
  wrong.wallOffsetMs = -60_000;
  expectFullTtl(bench, () => expect(bench.leader(1)).toBe(wrong));
  expect(bench.leader(1)).not.toBe(wrong);
});
