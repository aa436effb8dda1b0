import { must } from '@flotilla/base';
import { describe, expect, test } from 'vitest';
import { HostCluster } from './cluster.ts';

describe('a host reports', () => {
  test('elections started and won, and the time without a leader', () => {
    const cluster = new HostCluster().withLeader();
    cluster.run(500);
    const [leader, followers] = [cluster.leader(), cluster.followers()];
    const before = followers.map((store) => store.host.stats().leaderChanges);
    const counted = followers.map((store) => store.host.stats().electionMs.count);
    leader.crash();
    cluster.until(() => cluster.leaderOf() !== undefined);
    cluster.run(200);
    const winner = cluster.leader();
    const stats = winner.host.stats();
    expect([stats.electionsStarted, stats.electionsWon]).toEqual([1, 1]);
    expect(cluster.followers()[0]?.host.stats().electionsWon).toBe(0);
    expect(followers.map((store) => store.host.stats().leaderChanges)).toEqual(
      before.map((count) => count + 1),
    );
    for (const [at, store] of followers.entries()) {
      const { electionMs } = store.host.stats();
      expect(electionMs.count).toBe((counted[at] as number) + 1);
      expect(electionMs.sum).toBeLessThan(500);
    }
  });

  test('no leader change when a follower reconnects to the same leader', () => {
    const cluster = new HostCluster().withLeader();
    cluster.run(500);
    const follower = must(cluster.followers()[0], 'a follower');
    const { raft } = follower.replica();
    const { term, leaderId } = raft;
    const before = follower.host.stats().leaderChanges;
    cluster.wires.isolate(follower.id);
    cluster.until(() => raft.leaderId === 0);
    cluster.wires.heal();
    cluster.until(() => raft.leaderId === leaderId);
    cluster.run(200);
    expect([raft.term, follower.host.stats().leaderChanges]).toEqual([term, before]);
  });

  test('commit latency, sampled one write at a time', () => {
    const cluster = new HostCluster().withLeader();
    for (const store of cluster.stores) store.diskMs = 40;
    const leader = cluster.leader();
    const { commitMs, logSyncMs } = leader.host.stats();
    const [commits, before] = [commitMs.count, commitMs.sum];
    const syncs = logSyncMs.sum;
    const lines = Array.from({ length: 50 }, (_, at) => leader.propose(`${at}`));
    cluster.until(() => lines.every((line) => line.outcome === 'applied'));
    expect(commitMs.count).toBe(commits + 1);
    expect(commitMs.sum - before).toBeGreaterThanOrEqual(40);
    expect(commitMs.sum - before).toBeLessThan(60);
    expect(logSyncMs.sum - syncs).toBeGreaterThanOrEqual(40);
  });

  test('the latest 32 role transitions of each replica', () => {
    const cluster = new HostCluster().withLeader();
    const leader = cluster.leader();
    const { raft, seen } = leader.replica();
    expect(seen.transitions.at(-1)).toMatchObject({ role: 'leader', term: raft.term, leaderId: raft.id });
    expect(seen.transitions.map(({ role }) => role)).toEqual(['pre-candidate', 'candidate', 'leader']);
    const [follower] = cluster.followers();
    for (let round = 0; round < 40; round++) {
      const to = cluster.leader() === leader ? follower : leader;
      cluster.leader().host.transferLeader(cluster.leader().replica(), to?.replica().raftId as number);
      cluster.until(() => cluster.leaderOf() === to);
    }
    expect(seen.transitions).toHaveLength(32);
    const terms = seen.transitions.map(({ term }) => term);
    expect(terms).toEqual([...terms].sort((left, right) => left - right));
    expect(terms.at(-1)).toBe(raft.term);
  });

  test('snapshots sent and installed', () => {
    const cluster = new HostCluster(3, { logKeepBytes: 200 }).withLeader();
    const away = cluster.followers()[0];
    away?.crash();
    for (let at = 0; at < 200; at++) cluster.write(`line ${at}`);
    away?.start();
    cluster.settle();
    cluster.until(() => cluster.leader().host.stats().snapshotsSent === 1);
    expect(away?.host.stats().snapshotsInstalled).toBe(1);
  });
});
