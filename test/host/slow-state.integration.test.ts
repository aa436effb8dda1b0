import { hostTuning } from '@flotilla/host';
import { describe, expect, test, vi } from 'vitest';
import { HostCluster, type HostStore } from './cluster.ts';

const REPLAY_BYTES = 10_000;
const SYNC_MS = 3_000;
const WRITE_MS = 50;
const LINE = 'x'.repeat(1_000);

function withSmallReplayBudget(): HostCluster {
  return new HostCluster(3, { replayBytesMax: REPLAY_BYTES }).withLeader();
}

/**
 * Limits state throughput, by default to a sixth of what {@link load} writes. Returns a function that removes
 * the limit.
 */
function slowDown({ time }: HostCluster, { state }: HostStore, syncMs = SYNC_MS): () => void {
  let isSlow = true;
  const sync = (): void => {
    state.resume();
    if (!isSlow) return;
    state.stall();
    time.set(syncMs, sync);
  };
  sync();
  return () => {
    isSlow = false;
  };
}

/** Writes at a fixed rate regardless of the outcome. Returns the fraction that was applied promptly. */
function load(cluster: HostCluster, ms: number): number {
  let applied = 0;
  for (let at = 0; at < ms; at += WRITE_MS) {
    const line = cluster.leaderOf()?.propose(LINE);
    cluster.run(WRITE_MS);
    if (line?.outcome === 'applied') applied++;
  }
  return (applied * WRITE_MS) / ms;
}

describe('a store whose state is slower than its writers', () => {
  test('transfers leadership to a fast store, which serves all writes', () => {
    const cluster = withSmallReplayBudget();
    const slow = cluster.leader();
    slowDown(cluster, slow);
    expect(load(cluster, 20_000)).toBeLessThan(0.2);
    expect(cluster.leader()).toBe(slow);
    load(cluster, 10_000);
    expect(load(cluster, 10_000)).toBe(1);
    expect(cluster.stores.filter(({ host }) => host.stats().isStateSlow)).toEqual([slow]);
    expect(slow.events.filter((event) => event.startsWith('slow-state'))).toHaveLength(1);
  });

  test('keeps leadership while the other stores are equally slow', () => {
    const cluster = withSmallReplayBudget();
    const leader = cluster.leader();
    const { term } = leader.replica().raft;
    for (const store of cluster.followers()) slowDown(cluster, store);
    load(cluster, 10_000);
    slowDown(cluster, leader);
    load(cluster, 60_000);
    expect(leader.replica().raft.term).toBe(term);
    expect(leader.replica().transfer.backoffs.size).toBe(0);
  });

  test('does not transfer to a replica that is about to be removed', () => {
    const cluster = withSmallReplayBudget();
    const slow = cluster.leader();
    const [leaving, away] = cluster.followers() as [HostStore, HostStore];
    away.crash();
    slow.host.placement.avoid(new Set(), new Map([[1, leaving.replica().raftId]]));
    slowDown(cluster, slow);
    load(cluster, 30_000);
    expect([slow.host.stats().isStateSlow, leaving.leaderships]).toEqual([true, []]);
  });

  test('transfers even to an avoided store when its state hangs', () => {
    const cluster = new HostCluster().withLeader();
    const sick = cluster.leader();
    sick.host.placement.avoid(new Set(cluster.followers().map(({ id }) => id)), new Map());
    sick.state.stall();
    load(cluster, 21_000);
    expect(cluster.leader()).not.toBe(sick);
  });

  test('receives no leadership until it has kept up for the same period', () => {
    const cluster = withSmallReplayBudget();
    const [leader, slow] = [cluster.leader(), cluster.followers()[0] as HostStore];
    const speedUp = slowDown(cluster, slow);
    load(cluster, 25_000);
    speedUp();
    cluster.settle();
    cluster.run(15_000);
    expect(leader.host.placement.transferTo(leader.replica(), slow.id)).toBe(false);
    cluster.run(6_000);
    expect(leader.host.placement.transferTo(leader.replica(), slow.id)).toBe(true);
    cluster.until(() => cluster.leaderOf() === slow);
  });

  test('does not keep a group waiting for its backlog when it wins an election', () => {
    const cluster = withSmallReplayBudget();
    const [slow, quick] = cluster.followers() as [HostStore, HostStore];
    slowDown(cluster, slow);
    // Too short for the store to count as slow, but the backlog takes 25 s to apply.
    load(cluster, 5_000);
    cluster.leader().crash();
    expect(cluster.until(() => cluster.leaderOf() !== undefined, 60_000)).toBeLessThan(500);
    expect([slow.leaderships, cluster.leader().id]).toEqual([['1.1 true', '1.1 false'], quick.id]);
  });

  test('keeps rejecting writes while it has a backlog of large entries', () => {
    const cluster = withSmallReplayBudget();
    const leader = cluster.leader();
    slowDown(cluster, leader);
    // Each entry exceeds the Raft core's apply batch size.
    for (let at = 0; at < 4; at++) leader.propose('x'.repeat(300_000));
    cluster.run(SYNC_MS + 200);
    expect(leader.propose('a')).toMatchObject({ outcome: 'overloaded' });
  });
});

test('intermittent state backpressure does not transfer leadership', () => {
  const cluster = withSmallReplayBudget();
  const leader = cluster.leader();
  for (let round = 0; round < 12; round++) {
    leader.state.stall();
    load(cluster, 3_000);
    leader.state.resume();
    load(cluster, 3_000);
  }
  expect(leader.leaderships).toHaveLength(1);
});

test('a permanent backlog rejects no writes if no entry waits for a second', () => {
  const cluster = withSmallReplayBudget();
  const leader = cluster.leader();
  slowDown(cluster, leader, 200);
  const lines = Array.from({ length: 25 }, () => leader.propose(LINE));
  for (let ms = 0; ms < 3_000; ms += 10) {
    cluster.run(10);
    const open = lines.filter(({ outcome }) => outcome === 'open').length;
    for (let at = open; at < 25; at++) lines.push(leader.propose(LINE));
  }
  expect(new Set(lines.map(({ outcome }) => outcome))).toEqual(new Set(['applied', 'open']));
});

describe('a follower whose flushes stall', () => {
  const MIB = 2 ** 20;

  /** The backlog counts as `bytes`, which the test does not have to write. */
  function withStalledFollower(bytes: number): [HostCluster, slow: HostStore, quick: HostStore] {
    const cluster = new HostCluster(3, { replayBytesMax: REPLAY_BYTES, logKeepBytes: 20_000 }).withLeader();
    const [slow, quick] = cluster.followers() as [HostStore, HostStore];
    slow.state.stall();
    load(cluster, 1_000);
    slow.replica().unappliedBytes = bytes;
    return [cluster, slow, quick];
  }

  function isFullAfterTick(cluster: HostCluster, { host }: HostStore): boolean | undefined {
    cluster.run(hostTuning.heartbeatMs);
    return host.stats().isBacklogFull;
  }

  test.each([
    ['crashes', () => {}],
    [
      'stops',
      (cluster: HostCluster, { host }: HostStore) => cluster.until(() => host.placement.drain(), 200),
    ],
  ])('forms a quorum for reads and writes when the leader %s', (_, prepare) => {
    const [cluster, slow, quick] = withStalledFollower(1_024 * MIB);
    const leader = cluster.leader();
    expect(load(cluster, 5_000)).toBe(1);
    prepare(cluster, leader);
    leader.crash();
    cluster.until(() => cluster.leaderOf() === quick, 500);
    const read = quick.look();
    expect(load(cluster, 1_000)).toBe(1);
    expect(read.value).toBe(LINE);
    slow.state.resume();
    cluster.until(() => slow.lines().length === 140);
    expect(slow.events.join()).not.toContain('snapshot');
  });

  test('redirects the reads that it accepted after winning an election', () => {
    const [cluster, slow] = withStalledFollower(0);
    cluster.leader().crash();
    cluster.until(() => slow.replica().isLeader);
    const read = slow.look();
    cluster.run(1_000);
    expect(read.refusal).toEqual({ kind: 'not-leader' });
  });

  test('redirects follower reads until it can apply again', () => {
    const [cluster, slow] = withStalledFollower(0);
    const during = slow.look();
    cluster.run(1_000);
    slow.state.resume();
    const after = slow.look();
    cluster.run(100);
    expect([during.refusal, after.value]).toEqual([{ kind: 'not-leader' }, LINE]);
  });

  test('passes on a leadership that it cannot use, even to a store whose log has recently stalled', () => {
    const [cluster, slow, quick] = withStalledFollower(0);
    quick.log.stall();
    load(cluster, 2_500);
    quick.log.resume();
    cluster.run(200);
    cluster.leader().crash();
    cluster.run(500);
    expect([slow.leaderships.length, quick.host.stats().isLogSlow]).toEqual([2, true]);
    expect(load(cluster, 1_000)).toBe(1);
  });

  test('leaves its backlog on disk', () => {
    const [cluster, slow] = withStalledFollower(0);
    for (let count = 0; count < 80; count++) cluster.write('x'.repeat(100_000));
    cluster.run(100);
    const { raft, applyQueue } = slow.replica();
    expect(raft.stableIndex).toBe(cluster.leader().replica().raft.lastIndex);
    expect(applyQueue.flatMap(({ entries }) => entries).length).toBeLessThan(30);
  });

  test.each([
    [256 * MIB, true],
    [256 * MIB + 1, false],
  ])('with a backlog of %i bytes is offered leadership: %s', (bytes, isOffered) => {
    const [cluster, slow] = withStalledFollower(bytes);
    const leader = cluster.leader();
    cluster.run(200);
    expect(leader.host.placement.transferTo(leader.replica(), slow.id)).toBe(isOffered);
  });

  test('is paused from when the backlog exceeds its spare space until it takes half', () => {
    const bytes = 1_024 * MIB;
    const [cluster, slow] = withStalledFollower(bytes);
    const seen = [bytes, bytes - 1, 2 * bytes - 1, 2 * bytes].map((spareBytes) => {
      slow.freeBytes = hostTuning.diskLowBytes + spareBytes;
      return isFullAfterTick(cluster, slow);
    });
    expect(seen).toEqual([false, true, true, false]);
  });

  test.each([
    [256 * MIB, false],
    [256 * MIB + 1, true],
  ])('with %i bytes and no spare space is paused: %s', (bytes, isPaused) => {
    const [cluster, slow] = withStalledFollower(bytes);
    slow.freeBytes = hostTuning.diskLowBytes;
    expect(isFullAfterTick(cluster, slow)).toBe(isPaused);
  });

  test('is paused before the index of its log uses too much memory', () => {
    const [cluster, slow] = withStalledFollower(0);
    const { raft, applied } = slow.replica();
    const seen = [2 ** 21, 2 ** 21 + 1, 2 ** 20 + 1, 2 ** 20].map((entries) => {
      vi.spyOn(raft, 'lastIndex', 'get').mockReturnValue(applied.index + entries);
      return isFullAfterTick(cluster, slow);
    });
    expect(seen).toEqual([false, true, true, false]);
  });
});

describe('a follower whose backlog has reached its bound', () => {
  const BACKLOG_BYTES = 50_000;

  /** Returns a cluster that has written four times the bound, and its followers. */
  function withBacklog(logKeepBytes: number): [HostCluster, slow: HostStore, quick: HostStore] {
    const tuning = { replayBytesMax: REPLAY_BYTES, applyBacklogBytesMax: BACKLOG_BYTES, logKeepBytes };
    const cluster = new HostCluster(3, tuning).withLeader();
    const [slow, quick] = cluster.followers() as [HostStore, HostStore];
    slow.state.stall();
    expect(load(cluster, 10_000)).toBe(1);
    return [cluster, slow, quick];
  }

  const logBytes = (store: HostStore): number => store.log.bytes(store.replica().group);

  test('has a bounded log, and takes one snapshot when it has recovered', () => {
    const [cluster, slow] = withBacklog(20_000);
    const snapshots = (): string[] =>
      cluster.leader().events.filter((event) => event.startsWith('snapshot-send'));
    expect(logBytes(slow)).toBeLessThan(1.2 * (BACKLOG_BYTES + REPLAY_BYTES));
    expect([slow.host.stats().isBacklogFull, snapshots()]).toEqual([true, []]);
    slow.state.resume();
    expect(cluster.settle()).toHaveLength(200);
    expect(slow.lines()).toHaveLength(200);
    expect([slow.host.stats().isBacklogFull, snapshots().length]).toEqual([false, 1]);
  });

  test.each([
    ['crashes', (store: HostStore) => store.crash()],
    ['is paused', (store: HostStore) => store.pause()],
    ['cannot write its log', (store: HostStore) => store.log.stall()],
  ])('receives entries again when the other follower %s', (_, harm) => {
    const [cluster, , quick] = withBacklog(1_000_000);
    harm(quick);
    load(cluster, 1_000);
    expect(load(cluster, 3_000)).toBe(1);
  });

  test('receives a snapshot when the quorum needs it', () => {
    const [cluster, slow, quick] = withBacklog(20_000);
    quick.crash();
    cluster.run(200);
    expect(cluster.leader().events.join()).toContain('snapshot-send');
    slow.state.resume();
    cluster.write('a');
  });

  test('does not stop the group if the other follower is as slow', () => {
    const [cluster, , quick] = withBacklog(1_000_000);
    quick.state.stall();
    expect(load(cluster, 6_000)).toBe(1);
  });
});
