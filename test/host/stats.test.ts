import { must } from '@flotilla/base';
import { describe, expect, test } from 'vitest';
import { Bench } from './bench.ts';

describe('a host reports', () => {
  test('elections started and won, and the time without a leader', () => {
    const bench = new Bench().withLeader();
    bench.run(500);
    const [leader, followers] = [bench.leader(), bench.followers()];
    const before = followers.map((store) => store.host.figures().leaderChanges);
    const counted = followers.map((store) => store.host.figures().electionMs.count);
    leader.crash();
    bench.until(() => bench.leaderOf() !== undefined);
    bench.run(200);
    const winner = bench.leader();
    const figures = winner.host.figures();
    expect([figures.electionsStarted, figures.electionsWon]).toEqual([1, 1]);
    expect(bench.followers()[0]?.host.figures().electionsWon).toBe(0);
    expect(followers.map((store) => store.host.figures().leaderChanges)).toEqual(
      before.map((count) => count + 1),
    );
    for (const [at, store] of followers.entries()) {
      const { electionMs } = store.host.figures();
      expect(electionMs.count).toBe((counted[at] as number) + 1);
      expect(electionMs.sum).toBeLessThan(500);
    }
  });

  test('no leader change when a follower reconnects to the same leader', () => {
    const bench = new Bench().withLeader();
    bench.run(500);
    const follower = must(bench.followers()[0], 'a follower');
    const { raft } = follower.replica();
    const { term, leaderId } = raft;
    const before = follower.host.figures().leaderChanges;
    bench.wires.isolate(follower.id);
    bench.until(() => raft.leaderId === 0);
    bench.wires.heal();
    bench.until(() => raft.leaderId === leaderId);
    bench.run(200);
    expect([raft.term, follower.host.figures().leaderChanges]).toEqual([term, before]);
  });

  test('commit latency, sampled one write at a time', () => {
    const bench = new Bench().withLeader();
    for (const store of bench.stores) store.diskMs = 40;
    const leader = bench.leader();
    const { commitMs, logSyncMs } = leader.host.figures();
    const [commits, before] = [commitMs.count, commitMs.sum];
    const syncs = logSyncMs.sum;
    const lines = Array.from({ length: 50 }, (_, at) => leader.propose(`${at}`));
    bench.until(() => lines.every((line) => line.fate === 'applied'));
    expect(commitMs.count).toBe(commits + 1);
    expect(commitMs.sum - before).toBeGreaterThanOrEqual(40);
    expect(commitMs.sum - before).toBeLessThan(60);
    expect(logSyncMs.sum - syncs).toBeGreaterThanOrEqual(40);
  });

  test('the latest 32 role transitions of each replica', () => {
    const bench = new Bench().withLeader();
    const leader = bench.leader();
    const { raft, seen } = leader.replica();
    expect(seen.transitions.at(-1)).toMatchObject({ role: 'leader', term: raft.term, leaderId: raft.id });
    expect(seen.transitions.map(({ role }) => role)).toEqual(['pre-candidate', 'candidate', 'leader']);
    const [follower] = bench.followers();
    for (let round = 0; round < 40; round++) {
      const to = bench.leader() === leader ? follower : leader;
      bench.leader().host.transferLeader(bench.leader().replica(), to?.replica().raftId as number);
      bench.until(() => bench.leaderOf() === to);
    }
    expect(seen.transitions).toHaveLength(32);
    const terms = seen.transitions.map(({ term }) => term);
    expect(terms).toEqual([...terms].sort((left, right) => left - right));
    expect(terms.at(-1)).toBe(raft.term);
  });

  test('snapshots sent and installed', () => {
    const bench = new Bench(3, { logKeepBytes: 200 }).withLeader();
    const away = bench.followers()[0];
    away?.crash();
    for (let at = 0; at < 200; at++) bench.write(`line ${at}`);
    away?.start();
    bench.settle();
    bench.until(() => bench.leader().host.figures().snapshotsSent === 1);
    expect(away?.host.figures().snapshotsInstalled).toBe(1);
  });
});
