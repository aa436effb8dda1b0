import { must } from '@flotilla/base';
import { expect, test } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';
import type { StoreFixture } from '../../support/store/store.ts';

test('a group is reported as stuck while its connected followers persist nothing, and then recovers', () => {
  const cluster = new ClusterFixture().serving();
  const leader = cluster.leader(1);
  const others = cluster.stores.filter((store) => store !== leader);
  const client = cluster.client(leader);
  expect(leader.node.stats()).toMatchObject({ stuck: 0, leaderless: 0, quarantined: 0, replicas: 2 });
  for (const store of others) store.diskMs = 9_000;
  const put = client.put(['key'], cluster.shardCount);
  cluster.run(7_000);
  expect(leader.node.readiness().reasons.join()).toMatch(
    new RegExp(
      `group 1\\.\\d+ has been stuck for \\d s: entry \\d+ is not confirmed by ${others[0]?.id}, ${others[1]?.id}`,
    ),
  );
  const { stuck, lagOf } = leader.node.stats();
  expect(stuck).toBe(1);
  for (const { id } of others) expect(lagOf.get(id)).toBeGreaterThan(0);
  // The followers still receive heartbeats. A restart would not help, so liveness checks pass.
  for (const store of cluster.stores) expect(store.node.livenessFailures()).toEqual([]);
  for (const store of others) store.diskMs = 0.2;
  cluster.until(() => client.batches.get(put) !== undefined);
  cluster.run(1_000);
  expect(leader.node.readiness()).toEqual({ ready: true, reasons: [] });
  expect(leader.node.stats().stuck).toBe(0);
});

test('stats count client writes, reads, and refusals by reason', () => {
  const cluster = new ClusterFixture().serving();
  const leader = cluster.leader(1);
  const follower = cluster.stores.find((store) => store !== leader) as StoreFixture;
  const client = cluster.client(leader);
  const lost = cluster.client(follower);
  const put = client.put(['key'], cluster.shardCount);
  cluster.until(() => client.batches.get(put) !== undefined);
  const get = client.get('key', cluster.shardCount);
  cluster.until(() => client.batches.get(get) !== undefined);
  const wrong = lost.put(['key'], cluster.shardCount);
  cluster.until(() => lost.batches.get(wrong) !== undefined);
  expect(leader.node.stats().service).toMatchObject({ writes: 1, reads: 1, readMs: { count: 1 } });
  expect(follower.node.stats().service.refused).toMatchObject({ 'not-leader': 1, 'disk-full': 0 });
  expect(leader.node.stats()).toMatchObject({ connections: 1, inFlight: 0, leaders: expect.any(Number) });
});

test('stats count a replica that could not be opened and the writes refused for it', () => {
  const cluster = new ClusterFixture().serving();
  const faulty = cluster.stores.find((store) => store !== cluster.leader(1)) as StoreFixture;
  faulty.log.corrupt(must(faulty.node.host.replica(1), 'a replica').group);
  faulty.crash();
  faulty.start();
  cluster.run(1_000);
  const client = cluster.client(faulty);
  const requests = [client.put(['key'], cluster.shardCount), client.get('key', cluster.shardCount)];
  cluster.until(() => requests.every((request) => client.batches.has(request)));
  expect(faulty.node.stats()).toMatchObject({ replicas: 2, quarantined: 1 });
  expect(faulty.node.stats().service.refused).toMatchObject({ 'no-group': 1 });
});
