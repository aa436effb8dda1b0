import type { Host, Replica } from '@flotilla/host';
import { beforeEach, describe, expect, test } from 'vitest';
import { Health } from './health.ts';

const members = [
  { raftId: 1, storeId: 's1', storeIncarnation: 'a' },
  { raftId: 2, storeId: 's2', storeIncarnation: 'b' },
  { raftId: 3, storeId: 's3', storeIncarnation: 'c' },
];

let now: number;
let raft: { leaderId: number; commitIndex: number; lastIndex: number; matchOf: (id: number) => number };
let replica: Replica & {
  quiet: { isQuiesced: boolean };
  stalenessMs: () => number;
  isLeader: boolean;
  applied: { index: number };
};
let pending: { logPendingMs: number; statePendingMs: number };
let health: Health;

beforeEach(() => {
  now = 100_000;
  raft = { leaderId: 1, commitIndex: 10, lastIndex: 10, matchOf: (id) => (id === 3 ? 10 : 11) };
  replica = {
    raft,
    members,
    membership: { isReadReplica: () => false },
    confState: { learners: [] },
    raftId: 1,
    name: '4.2',
    broken: undefined,
    isLeader: true,
    isServing: true,
    applied: { index: 10, term: 1 },
    quiet: { isQuiesced: false },
    stalenessMs: () => 20,
  } as unknown as typeof replica;
  pending = { logPendingMs: 0, statePendingMs: 0 };
  const host = { watch: () => () => [replica], stats: () => pending } as unknown as Host;
  health = new Health(host, () => now);
});

/** Advances time with a tick every 50 ms, as a store does. */
function run(ms: number, work: () => void = () => {}): void {
  for (const end = now + ms; now < end;) {
    now += 50;
    work();
    health.tick();
  }
}

describe('a group', () => {
  test('stays healthy while idle', () => {
    run(3_600_000);
    expect(health.problemOf(replica)).toBeUndefined();
  });

  test('has five seconds after waking to prove that it is current', () => {
    replica.stalenessMs = () => 60_000;
    replica.quiet.isQuiesced = true;
    run(1_000);
    replica.quiet.isQuiesced = false;
    expect(health.problemOf(replica)).toBeUndefined();
    run(5_000);
    expect(health.problemOf(replica)).toBeUndefined();
    run(1_000);
    expect(health.problemOf(replica)).toContain('was last known to be up to date');
  });

  test('is stuck after five seconds without a commit, and names the missing stores', () => {
    raft.lastIndex = 11;
    run(5_400);
    expect(health.problemOf(replica)).toBeUndefined();
    run(200);
    expect(health.stuckMs(replica)).toBeGreaterThanOrEqual(5_000);
    expect(health.problemOf(replica)).toBe(
      'group 4.2 has been stuck for 5 s: entry 11 is not confirmed by s3',
    );
    raft.commitIndex = 11;
    replica.applied = { index: 11, term: 1 };
    expect(health.problemOf(replica)).toBeUndefined();
  });

  test('is healthy with a permanent backlog as long as it makes progress', () => {
    raft.lastIndex = 1_000_000;
    run(60_000, () => {
      if (now % 4_000 === 0) raft.commitIndex++;
      replica.applied = { index: raft.commitIndex, term: 1 };
    });
    expect(health.problemOf(replica)).toBeUndefined();
  });

  test('is stuck if it does not apply committed entries, even on a follower', () => {
    replica.isLeader = false;
    raft.commitIndex = 12;
    run(6_000);
    expect(health.problemOf(replica)).toBe(
      'group 4.2 has been stuck for 6 s: entry 11 is committed and not applied',
    );
  });

  test('is unhealthy on an idle follower that has lost contact', () => {
    replica.isLeader = false;
    replica.stalenessMs = () => 5_000;
    expect(health.problemOf(replica)).toBeUndefined();
    replica.stalenessMs = () => 5_001;
    expect(health.problemOf(replica)).toBe('group 4.2 was last known to be up to date 5 s ago');
    replica.quiet.isQuiesced = true;
    expect(health.problemOf(replica), 'a quiesced follower expects no heartbeats').toBeUndefined();
    replica.quiet.isQuiesced = false;
    replica.stalenessMs = () => Number.POSITIVE_INFINITY;
    expect(health.problemOf(replica)).toBe('group 4.2 has not caught up since the start');
  });
});

describe('a process', () => {
  test('fails liveness when a log commit is pending for more than ten seconds', () => {
    pending = { logPendingMs: 10_000, statePendingMs: 60_000 };
    expect(health.livenessFailures()).toEqual([]);
    pending = { logPendingMs: 10_001, statePendingMs: 12_000 };
    expect(health.livenessFailures()).toEqual(['a log commit has been waiting for the disk for 10 s']);
  });

  test('is alive while a log commit waits for disk space', () => {
    const stats = () => ({ logPendingMs: 600_000 });
    const host = { watch: () => () => [], stats, isDiskExhausted: true } as unknown as Host;
    expect(new Health(host, () => now).livenessFailures()).toEqual([]);
  });

  test('fails liveness when its store stops ticking', () => {
    now += 10_001;
    expect(health.livenessFailures()).toEqual(['the event loop of this store has been stalled for 10 s']);
    health.tick();
    expect(health.livenessFailures()).toEqual([]);
  });

  test('is alive without any quorum', () => {
    raft.leaderId = 0;
    run(60_000);
    expect(health.problemOf(replica)).toBe('group 4.2 has no leader');
    expect(health.livenessFailures()).toEqual([]);
  });
});
