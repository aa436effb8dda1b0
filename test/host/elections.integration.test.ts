import { describe, expect, test } from 'vitest';
import { HostCluster } from './cluster.ts';

const THREE_SEEDS = [1, 2, 3];

describe('elections', () => {
  test.each(THREE_SEEDS)('a new group has a serving leader within 300 ms (seed %i)', (seed) => {
    const cluster = new HostCluster(3, {}, seed).start();
    cluster.createGroup();
    expect(cluster.until(() => cluster.leaderOf() !== undefined)).toBeLessThan(300);
  });

  test.each(THREE_SEEDS)('stores that all restart have a leader within 300 ms (seed %i)', (seed) => {
    const cluster = new HostCluster(3, {}, seed).withLeader();
    cluster.write('a');
    for (const store of cluster.stores) store.crash();
    for (const store of cluster.stores) store.start();
    expect(cluster.until(() => cluster.leaderOf() !== undefined)).toBeLessThan(300);
    expect(cluster.settle()).toEqual(['a']);
  });

  test.each(THREE_SEEDS)(
    'a new leader serves within 250 ms after the store of the leader died (seed %i)',
    (seed) => {
      for (const count of [3, 5]) {
        const cluster = new HostCluster(count, {}, seed).withLeader();
        cluster.write('a');
        cluster.run(777);
        const old = cluster.leader();
        old.crash();
        expect(cluster.until(() => cluster.leaderOf() !== undefined)).toBeLessThan(250);
        cluster.write('b');
        old.start();
        expect(cluster.settle()).toEqual(['a', 'b']);
      }
    },
  );

  test.each([8, 12, 30, 80])('disk latency of %i ms adds only the write time to failover', (diskMs) => {
    for (const seed of THREE_SEEDS) {
      const cluster = new HostCluster(3, {}, seed).withLeader();
      for (const store of cluster.stores) store.diskMs = diskMs;
      cluster.write('a');
      cluster.run(777 + seed);
      cluster.leader().crash();
      expect(cluster.until(() => cluster.leaderOf() !== undefined)).toBeLessThan(200 + 2 * diskMs);
    }
  });

  test.each([9, 12, 25, 60])(
    'network latency of %i ms adds only the message delays to failover',
    (wireMs) => {
      for (const seed of THREE_SEEDS) {
        for (const count of [3, 5]) {
          const cluster = new HostCluster(count, {}, seed).withLeader();
          cluster.write('a');
          cluster.wires.delayMs = wireMs;
          cluster.run(777 + seed);
          cluster.leader().crash();
          // After the disconnect: one round trip each for pre-vote, vote and the first append.
          expect(cluster.until(() => cluster.leaderOf() !== undefined)).toBeLessThan(200 + 6 * wireMs);
        }
      }
    },
  );

  test('a single follower that is disconnected from the leader does not disrupt the group', () => {
    const cluster = new HostCluster().withLeader();
    const leader = cluster.leader();
    const { term } = leader.replica().raft;
    cluster.wires.cut(leader.id, cluster.followers()[0]?.id as string);
    cluster.run(10_000);
    expect(cluster.leader()).toBe(leader);
    expect(leader.replica().raft.term).toBe(term);
    cluster.wires.heal();
    cluster.write('a');
    expect(cluster.settle()).toEqual(['a']);
    expect(leader.replica().raft.term).toBe(term);
  });

  test('a leader whose frames are silently dropped is replaced after the election timeout', () => {
    const cluster = new HostCluster().withLeader();
    const leader = cluster.leader();
    for (const follower of cluster.followers()) cluster.wires.silence(leader.id, follower.id);
    const took = cluster.until(() => cluster.leaderOf() !== leader && cluster.leaderOf() !== undefined);
    expect(took).toBeLessThan(4_500);
    cluster.write('a');
  });

  test('a leader that receives no responses steps down within two election timeouts', () => {
    const cluster = new HostCluster().withLeader();
    const leader = cluster.leader();
    for (const follower of cluster.followers()) cluster.wires.silence(follower.id, leader.id);
    expect(cluster.until(() => !leader.replica().isLeader)).toBeLessThan(2_100);
  });

  test.each(THREE_SEEDS)('the only replica that can reach a quorum becomes leader (seed %i)', (seed) => {
    const cluster = new HostCluster(5, {}, seed).withLeader();
    const [hub] = cluster.followers();
    const others = cluster.stores.filter((store) => store !== hub);
    for (const from of others)
      for (const to of others) if (from !== to) cluster.wires.silence(from.id, to.id);
    expect(cluster.until(() => cluster.leaderOf() === hub)).toBeLessThan(6_000);
    cluster.write('a');
    expect(cluster.settle()).toEqual(['a']);
  });

  test('an isolated replica rejoins without increasing its term', () => {
    const cluster = new HostCluster().withLeader();
    const leader = cluster.leader();
    const away = cluster.followers()[0];
    cluster.wires.isolate(away?.id as string);
    cluster.run(60_000);
    expect(away?.replica().raft.term).toBe(leader.replica().raft.term);
    cluster.wires.heal();
    cluster.write('a');
    cluster.settle();
    expect(cluster.leader()).toBe(leader);
  });

  test('a restarted follower does not disrupt a live leader', () => {
    const cluster = new HostCluster().withLeader();
    const leader = cluster.leader();
    const { term } = leader.replica().raft;
    for (const follower of cluster.followers()) {
      follower.crash();
      follower.start();
      cluster.run(500);
    }
    expect(cluster.leader()).toBe(leader);
    expect(leader.replica().raft.term).toBe(term);
  });

  test('200 groups on three stores all elect a leader and send few frames per tick', () => {
    const cluster = new HostCluster().start();
    for (let gid = 1; gid <= 200; gid++) cluster.createGroup(gid);
    const gids = Array.from({ length: 200 }, (_, at) => at + 1);
    expect(cluster.until(() => gids.every((gid) => cluster.leaderOf(gid) !== undefined))).toBeLessThan(500);
    cluster.run(500);
    const before = cluster.wires.frames;
    cluster.run(1_000);
    // One heartbeat frame and one response frame per store pair, direction and tick, for any number of
    // groups.
    expect(cluster.wires.frames - before).toBeLessThanOrEqual(21 * 12);
  });
});
