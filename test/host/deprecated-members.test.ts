import { expect, test } from 'vitest';
import { Bench, type BenchStore } from './bench.ts';

test('deprecated Replica members read, write and call through to the state that replaced them', () => {
  const leader = new Bench(3).withLeader().leader();
  const replica = leader.replica();
  expect([replica.wasLeader, replica.ledTerm]).toEqual([true, replica.raft.term]);
  expect(replica.snapshotRests).toBe(replica.snapshotBackoffs);
  replica.yieldsUntil = 7;
  expect(replica.failover.yieldsUntil).toBe(7);
  leader.propose('a');
  expect(replica.waiting).toHaveLength(1);
  replica.refuseWaiting();
  expect([replica.waiting.length, replica.waitingBytes]).toEqual([0, 0]);
});

test('deprecated Host methods still transfer leadership', () => {
  const bench = new Bench(3).withLeader();
  const leader = bench.leader();
  const [avoided, other] = bench.followers() as [BenchStore, BenchStore];
  bench.run(100);
  leader.host.avoid(new Set([avoided.id]), new Map());
  expect(leader.host.handTo(leader.replica(), avoided.id)).toBe(false);
  leader.host.handAway(leader.replica(), 'none');
  bench.run(200);
  expect(bench.leader().id).toBe(other.id);
});
