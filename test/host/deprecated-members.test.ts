import { expect, test } from 'vitest';
import { HostCluster, type HostStore } from './cluster.ts';

test('deprecated Replica members read, write and call through to the state that replaced them', () => {
  const leader = new HostCluster(3).withLeader().leader();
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
  const cluster = new HostCluster(3).withLeader();
  const leader = cluster.leader();
  const [avoided, other] = cluster.followers() as [HostStore, HostStore];
  cluster.run(100);
  leader.host.avoid(new Set([avoided.id]), new Map());
  expect(leader.host.handTo(leader.replica(), avoided.id)).toBe(false);
  leader.host.handAway(leader.replica(), 'none');
  cluster.run(200);
  expect(cluster.leader().id).toBe(other.id);
});

test('the former names of `stats` and `wake` still work', () => {
  const cluster = new HostCluster(3).withLeader();
  const leader = cluster.leader();
  cluster.run(10_000);
  expect(leader.host.figures()).toEqual(leader.host.stats());
  expect(leader.replica().quiet.isQuiesced).toBe(true);
  leader.host.rouse(leader.replica());
  expect(leader.replica().quiet.isQuiesced).toBe(false);
});
