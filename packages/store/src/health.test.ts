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
    ...{ raft, members, raftId: 1, name: '4.2', broken: undefined, isLeader: true, isServing: true },
    ...{ applied: { index: 10, term: 1 }, quiet: { isQuiesced: false }, stalenessMs: () => 20 },
  } as unknown as typeof replica;
  pending = { logPendingMs: 0, statePendingMs: 0 };
  const host = { watch: () => () => [replica], figures: () => pending } as unknown as Host;
  health = new Health(host, () => now);
});

/** Lets time pass as a store does, which looks every 50 ms. */
function run(ms: number, work: () => void = () => {}): void {
  for (const end = now + ms; now < end; ) {
    now += 50;
    work();
    health.tick();
  }
}

describe('a group', () => {
  test('that has nothing to do is healthy, however long', () => {
    run(3_600_000);
    expect(health.problemOf(replica)).toBeUndefined();
  });

  test('that commits nothing of what it has is stuck after five seconds, and the missing stores are named', () => {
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

  test('that always has something open and gets on with it is healthy', () => {
    raft.lastIndex = 1_000_000;
    run(60_000, () => {
      if (now % 4_000 === 0) raft.commitIndex++;
      replica.applied = { index: raft.commitIndex, term: 1 };
    });
    expect(health.problemOf(replica)).toBeUndefined();
  });

  test('that does not apply what is committed is stuck, also on a follower', () => {
    replica.isLeader = false;
    raft.commitIndex = 12;
    run(6_000);
    expect(health.problemOf(replica)).toBe(
      'group 4.2 has been stuck for 6 s: entry 11 is committed and not applied',
    );
  });

  test('that a follower has lost touch with is not in order, though that follower has nothing to do', () => {
    replica.isLeader = false;
    replica.stalenessMs = () => 5_000;
    expect(health.problemOf(replica)).toBeUndefined();
    replica.stalenessMs = () => 5_001;
    expect(health.problemOf(replica)).toBe('group 4.2 was last known to be up to date 5 s ago');
    replica.quiet.isQuiesced = true;
    expect(health.problemOf(replica), 'it knows why it hears nothing').toBeUndefined();
    replica.quiet.isQuiesced = false;
    replica.stalenessMs = () => Number.POSITIVE_INFINITY;
    expect(health.problemOf(replica)).toBe('group 4.2 has not caught up since the start');
  });
});

describe('a process', () => {
  test('is to be started anew when its disk has not answered a commit of the log for more than ten seconds', () => {
    pending = { logPendingMs: 10_000, statePendingMs: 60_000 };
    expect(health.fatigue()).toEqual([]);
    pending = { logPendingMs: 10_001, statePendingMs: 12_000 };
    expect(health.fatigue()).toEqual(['the disk has not answered a commit of the log for 10 s']);
  });

  test('is to be started anew when it answers and its store stands still', () => {
    now += 10_001;
    expect(health.fatigue()).toEqual(['the loop of this store has not turned for 10 s']);
    health.tick();
    expect(health.fatigue()).toEqual([]);
  });

  test('is alive without any quorum', () => {
    raft.leaderId = 0;
    run(60_000);
    expect(health.problemOf(replica)).toBe('group 4.2 has no leader');
    expect(health.fatigue()).toEqual([]);
  });
});
