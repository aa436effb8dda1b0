import { expect, test } from 'vitest';
import { FakeCluster } from '../../testing/fake-cluster.ts';
import { Harness, type HarnessOptions } from '../../testing/harness.ts';

const FOREIGN = 'x.test:1';
const endpoints = ['s1.test:1', FOREIGN];

function withForeignStore(options: HarnessOptions): Harness {
  const harness = new Harness(options);
  new FakeCluster(harness.time, harness.network, 8, ['x'], [1]).clusterId = 'other';
  return harness;
}

test.each([[endpoints], [endpoints.toReversed()]])(
  'a pinned client reports a foreign store of %j once, and works',
  (endpoints) => {
    const harness = withForeignStore({ endpoints, clusterId: 'fleet' }).connect();
    const write = harness.write('a');
    harness.time.advance(60_000);
    expect([write.end, harness.foreignEndpoints]).toEqual(['ok', [FOREIGN]]);
  },
);

test('a client of stores that were each started alone reports the other at once', () => {
  const harness = withForeignStore({ endpoints, stores: ['s1'] }).connect();
  expect(harness.foreignEndpoints).toEqual([harness.core.clusterId === 'fleet' ? FOREIGN : 's1.test:1']);
});

test('other names of the stores are checked later, and dead endpoints are not reported', () => {
  const harness = new Harness({ endpoints: ['a:1', 'b:1', 'c:1'] });
  for (const name of ['a:1', 'b:1', 'c:1']) harness.network.peers.set(name, harness.cluster.store('s1'));
  harness.connect();
  expect(harness.network.dials).toHaveLength(1);
  harness.network.peers.delete('a:1');
  harness.network.peers.set('b:1', 'silent');
  harness.time.advance(60_000);
  expect([harness.network.dials.length, harness.foreignEndpoints]).toEqual([4, []]);
});

test.each([0, 1100])('a client that closes after %d ms leaves no probe behind', (ms) => {
  const harness = new Harness({ endpoints: ['s1.test:1', 'a:1'] }).connect();
  harness.network.peers.set('a:1', 'silent');
  harness.time.advance(ms);
  harness.core.close();
  harness.time.advance(50);
  expect(harness.time.waiting).toBe(0);
});

test('a foreign store does not make an outage of the pinned cluster a permanent error', () => {
  const harness = withForeignStore({ endpoints, clusterId: 'fleet' });
  harness.cluster.store('s1').stop();
  expect(harness.connect().started).toMatchObject({ code: 'unavailable', retry: 'backoff' });
});

test('a load balancer that picks a foreign store is dialled again', () => {
  const harness = withForeignStore({ endpoints: [FOREIGN], clusterId: 'fleet' });
  harness.time.set(4.5, () => harness.network.peers.set(FOREIGN, harness.cluster.store('s2')));
  expect([harness.connect().started, harness.foreignEndpoints]).toEqual(['connected', [FOREIGN]]);
});
