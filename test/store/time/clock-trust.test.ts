import { expect, test, vi } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';

vi.setConfig({ testTimeout: 60_000 });

const NEAR = ['s1', 's2', 's3'];
const FAR = ['s4', 's5', 's6'];
const TTL_MS = 3_000;

/** The far stores hold no replica. */
function withFarStores(): ClusterFixture {
  const cluster = ClusterFixture.start({ count: 6, shardCount: 1 });
  cluster.join([1, 's1', 's2', 's3']);
  cluster.settled();
  cluster.put('k', 'opens a session');
  return cluster;
}

function expectFullTtl(cluster: ClusterFixture, change: () => void): void {
  cluster.put('lock', 'held', TTL_MS);
  change();
  cluster.run(TTL_MS - 500);
  cluster.put('k', 'advances log time');
  expect(cluster.get('lock')).toBe('held');
  cluster.run(2_000);
  expect(cluster.get('lock')).toBeUndefined();
}

test.each([
  [FAR, NEAR],
  [NEAR, FAR],
])('delay from %j to %j is not taken for clock skew', (senders, receivers) => {
  const cluster = withFarStores();
  // The delay grows gradually, so that the connections stay up.
  for (let delayMs = 1_000; delayMs <= 12_000; delayMs += 1_000) {
    cluster.hub.policy = {
      route: (from, to) => (senders.includes(from) && receivers.includes(to) ? delayMs : 0.3),
    };
    cluster.run(2_000);
  }
  cluster.run(15_000);
  for (const { node, events } of cluster.stores) {
    expect(events.filter((line) => line.startsWith('clock-off'))).toEqual([]);
    expect(Math.abs(node.stats().clockAheadMs)).toBeLessThan(1);
  }
});

test('a TTL lasts when half of the clocks are set back and their stores then stop', () => {
  const cluster = withFarStores();
  for (const id of FAR) cluster.store(id).wallOffsetMs = -12_000;
  cluster.run(16_000);
  expect(cluster.store('s1').node.stats().clockAheadMs).toBeCloseTo(12_000, -1);
  expectFullTtl(cluster, () => {
    for (const id of FAR) cluster.store(id).crash();
  });
});

test('a TTL lasts when a leader whose clock was set back is replaced', () => {
  const cluster = withFarStores();
  cluster.run(10_000);
  const wrong = cluster.leader(1);
  wrong.wallOffsetMs = -60_000;
  expectFullTtl(cluster, () => expect(cluster.leader(1)).toBe(wrong));
  expect(cluster.leader(1)).not.toBe(wrong);
});
