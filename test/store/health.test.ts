import { must } from '@flotilla/base';
import { expect, test } from 'vitest';
import { Bench, type BenchStore } from './bench.ts';

test('a group is reported as stuck while its connected followers persist nothing, and then recovers', () => {
  const bench = new Bench().serving();
  const leader = bench.leader(1);
  const others = bench.stores.filter((store) => store !== leader);
  const client = bench.client(leader);
  expect(leader.node.figures()).toMatchObject({ stuck: 0, leaderless: 0, quarantined: 0, replicas: 2 });
  for (const store of others) store.diskMs = 9_000;
  const put = client.put(['key'], bench.shardCount);
  bench.run(7_000);
  expect(leader.node.readiness().reasons.join()).toMatch(
    new RegExp(
      `group 1\\.\\d+ has been stuck for \\d s: entry \\d+ is not confirmed by ${others[0]?.id}, ${others[1]?.id}`,
    ),
  );
  const { stuck, lagOf } = leader.node.figures();
  expect(stuck).toBe(1);
  for (const { id } of others) expect(lagOf.get(id)).toBeGreaterThan(0);
  // The followers still receive heartbeats. A restart would not help, so liveness checks pass.
  for (const store of bench.stores) expect(store.node.fatigue()).toEqual([]);
  for (const store of others) store.diskMs = 0.2;
  bench.until(() => client.batches.get(put) !== undefined);
  bench.run(1_000);
  expect(leader.node.readiness()).toEqual({ ready: true, reasons: [] });
  expect(leader.node.figures().stuck).toBe(0);
});

test('stats count client writes, reads, and refusals by reason', () => {
  const bench = new Bench().serving();
  const leader = bench.leader(1);
  const follower = bench.stores.find((store) => store !== leader) as BenchStore;
  const client = bench.client(leader);
  const lost = bench.client(follower);
  const put = client.put(['key'], bench.shardCount);
  bench.until(() => client.batches.get(put) !== undefined);
  const get = client.get('key', bench.shardCount);
  bench.until(() => client.batches.get(get) !== undefined);
  const wrong = lost.put(['key'], bench.shardCount);
  bench.until(() => lost.batches.get(wrong) !== undefined);
  expect(leader.node.figures().service).toMatchObject({ writes: 1, reads: 1, readMs: { count: 1 } });
  expect(follower.node.figures().service.refused).toMatchObject({ 'not-leader': 1, 'disk-full': 0 });
  expect(leader.node.figures()).toMatchObject({ connections: 1, inFlight: 0, leaders: expect.any(Number) });
});

test('stats count a replica that could not be opened and the writes refused for it', () => {
  const bench = new Bench().serving();
  const faulty = bench.stores.find((store) => store !== bench.leader(1)) as BenchStore;
  faulty.log.corrupt(must(faulty.node.host.replica(1), 'a replica').group);
  faulty.crash();
  faulty.start();
  bench.run(1_000);
  const client = bench.client(faulty);
  const requests = [client.put(['key'], bench.shardCount), client.get('key', bench.shardCount)];
  bench.until(() => requests.every((request) => client.batches.has(request)));
  expect(faulty.node.figures()).toMatchObject({ replicas: 2, quarantined: 1 });
  expect(faulty.node.figures().service.refused).toMatchObject({ 'no-group': 1 });
});
