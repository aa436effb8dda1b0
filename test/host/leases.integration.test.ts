import { MessageKind, Reader } from '@flotilla/base';
import { hostTuning } from '@flotilla/host';
import { FrameKind, readRaftMessage } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { HostCluster, type HostStore } from './cluster.ts';
import type { Sent } from './fake-links.ts';
import type { JournalRead } from './journal.ts';

const LEASE = { leaseEnabled: true };

function kindsIn(frame: Sent): MessageKind[] {
  if (frame.kind !== FrameKind.raft) return [];
  const from = new Reader(frame.body);
  const kinds: MessageKind[] = [];
  while (from.remaining > 0) kinds.push(readRaftMessage(from).message.kind);
  return kinds;
}

function answered(cluster: HostCluster, look: JournalRead): JournalRead {
  cluster.until(() => look.isDone);
  return look;
}

/** Reads at the leader and returns how the read was confirmed. */
function readHow(cluster: HostCluster, store: HostStore): 'lease' | 'round' {
  const before = store.host.stats().leaseReads;
  answered(cluster, store.look());
  return store.host.stats().leaseReads > before ? 'lease' : 'round';
}

function cut(cluster: HostCluster, stores: readonly HostStore[], others: readonly HostStore[]): void {
  for (const store of stores) {
    for (const other of others) {
      cluster.wires.silence(store.id, other.id);
      cluster.wires.silence(other.id, store.id);
    }
  }
}

/** Asserts for 500 ms that a store that lacks the write at `writtenAt` never understates its staleness. */
function expectOlderThan(cluster: HostCluster, store: HostStore, writtenAt: number): void {
  for (let ms = 0; ms < 500; ms++) {
    cluster.run(1);
    expect(store.host.stalenessMs(store.replica())).toBeGreaterThanOrEqual(cluster.time.monoMs() - writtenAt);
  }
  expect(store.lines()).toEqual([]);
}

describe('the lease', () => {
  test('serves reads without network traffic; a follower reads the same value through the leader', () => {
    const cluster = new HostCluster(3, LEASE).withLeader();
    cluster.write('a');
    cluster.run(100);
    const leader = cluster.leader();
    const frames = cluster.wires.frames;
    const look = leader.look();
    cluster.run(0);
    expect(look.value).toBe('a');
    expect(cluster.wires.frames).toBe(frames);
    for (const follower of cluster.followers()) expect(answered(cluster, follower.look()).value).toBe('a');
  });

  test('is not needed to confirm leadership, which takes a recent quorum response and no stall', () => {
    for (const leaseEnabled of [true, false]) {
      const cluster = new HostCluster(3, { leaseEnabled }).withLeader();
      cluster.run(200);
      const leader = cluster.leader();
      expect(cluster.stores.filter((store) => store.host.isSureToLead(store.replica()))).toEqual([leader]);
      leader.pause();
      cluster.run(160);
      expect(leader.host.isSureToLead(leader.replica())).toBe(false);
      leader.resume();
      cluster.run(200);
      expect(cluster.leaderOf()?.host.isSureToLead(cluster.leader().replica())).toBe(true);
    }
  });

  test('requires both majorities in a joint configuration (thesis 4.3)', () => {
    const cluster = new HostCluster(3, LEASE).withLeader();
    cluster.run(200);
    const { host } = cluster.leader();
    const replica = cluster.leader().replica();
    const { membership } = replica;
    const { state } = membership;
    const leave = (votersOutgoing: readonly number[]): void => {
      const confState = { ...state.confState, votersOutgoing };
      replica.membership = membership.switchedTo({ ...state, confState }, replica.applied.index);
    };
    leave(state.confState.voters);
    expect(host.isSureToLead(replica)).toBe(true);
    leave([7, 8, 9]);
    expect(host.isSureToLead(replica)).toBe(false);
  });

  test('is unavailable on a slow link, where reads finish although a round exceeds the retry interval', () => {
    const cluster = new HostCluster(3, LEASE).withLeader();
    cluster.write('a');
    cluster.run(100);
    cluster.wires.delayMs = 200;
    cluster.run(1_000);
    for (const store of [cluster.leader(), ...cluster.followers()]) {
      const look = store.look();
      cluster.run(1_500);
      expect([look.isDone, look.value]).toEqual([true, 'a']);
    }
  });

  test('can be disabled, so that every read in a multi-voter group uses ReadIndex', () => {
    const cluster = new HostCluster().withLeader();
    cluster.run(200);
    expect(readHow(cluster, cluster.leader())).toBe('round');
  });

  test.each([true, false])(
    'is not needed by a single voter, which responds immediately (lease: %s)',
    (leaseEnabled) => {
      const cluster = new HostCluster(1, { leaseEnabled }).withLeader();
      cluster.write('a');
      const look = cluster.leader().look();
      cluster.run(0);
      expect(look.value).toBe('a');
      // After a clock step the voter uses ReadIndex, which completes immediately.
      cluster.leader().wallOffsetMs += 1_000;
      const next = cluster.leader().look();
      cluster.run(0);
      expect(next.value).toBe('a');
    },
  );

  test('does not exist before the first entry of the term is committed and applied', () => {
    const cluster = new HostCluster(3, LEASE).withLeader();
    cluster.write('a');
    const old = cluster.leader();
    // The next leader wins the election but receives no acknowledgement of its first entry.
    cluster.wires.tap = (frame) => !kindsIn(frame).includes(MessageKind.appResp);
    old.crash();
    cluster.until(() => cluster.stores.some((store) => store.isRunning && store.replica().isLeader));
    const next = cluster.stores.find((store) => store.isRunning && store.replica().isLeader) as HostStore;
    const look = next.look();
    cluster.run(200);
    expect(look.isDone).toBe(false);
    expect(next.host.stats().leaseReads).toBe(0);
    cluster.wires.tap = () => true;
    expect(answered(cluster, look).value).toBe('a');
  });

  test('expires 135 ms after the last acknowledged round was sent, and not before', () => {
    const cluster = new HostCluster(3, LEASE).withLeader();
    const leader = cluster.leader();
    cluster.write('a');
    let stamp = 0;
    cluster.wires.tap = (frame) => {
      if (frame.kind === FrameKind.beat && frame.from === leader.id) stamp = cluster.time.monoMs();
      return true;
    };
    cluster.run(200);
    cluster.run(stamp + 60 - cluster.time.monoMs());
    const last = stamp;
    expect(cluster.time.monoMs()).toBe(last + 10);
    for (const follower of cluster.followers()) cluster.wires.silence(follower.id, leader.id);
    cluster.run(124);
    const inside = leader.look();
    cluster.run(0);
    expect(inside.value).toBe('a');
    cluster.run(2);
    const outside = leader.look();
    cluster.run(20);
    expect(outside.isDone).toBe(false);
  });

  test('starts when the round is sent, not when the response arrives', () => {
    const cluster = new HostCluster(3, LEASE).withLeader();
    const leader = cluster.leader();
    cluster.run(200);
    for (const follower of cluster.followers()) cluster.wires.hold(follower.id, leader.id);
    cluster.run(200);
    // All responses arrive together. The lease runs from the send time of the latest acknowledged round.
    const sent: number[] = [];
    cluster.wires.tap = (frame) => {
      if (frame.kind === FrameKind.beat && frame.from === leader.id) sent.push(cluster.time.monoMs());
      return true;
    };
    cluster.run(60);
    cluster.wires.tap = () => true;
    for (const follower of cluster.followers()) {
      cluster.wires.silence(leader.id, follower.id);
      cluster.wires.release(follower.id, leader.id);
    }
    const age = cluster.time.monoMs() - (sent.at(-1) as number);
    cluster.run(1);
    cluster.run(135 - age - 1 + 3);
    const look = leader.look();
    cluster.run(10);
    expect(look.isDone).toBe(false);
  });

  test('is invalid after an event loop stall until a later round is acknowledged', () => {
    const cluster = new HostCluster(3, LEASE).withLeader();
    cluster.write('a');
    cluster.run(200);
    const leader = cluster.leader();
    leader.pause();
    cluster.run(160);
    const before = leader.host.stats().leaseReads;
    const look = leader.look();
    leader.resume();
    cluster.until(() => look.isDone);
    expect(leader.host.stats().leaseReads).toBe(before);
    cluster.run(200);
    expect(readHow(cluster, cluster.leader())).toBe('lease');
  });

  test('is invalid after a stall just over the limit, at any offset between two ticks', () => {
    for (let at = 0; at < 50; at += 5) {
      const cluster = new HostCluster(3, LEASE).withLeader();
      cluster.write('a');
      cluster.run(200 + at);
      const leader = cluster.leader();
      leader.pause();
      cluster.run(101);
      const before = leader.host.stats().leaseReads;
      const look = leader.look();
      leader.resume();
      cluster.until(() => look.isDone);
      expect(leader.host.stats().leaseReads).toBe(before);
    }
  });

  test('is invalid after a wall clock step in either direction until a later round is acknowledged', () => {
    for (const step of [60, -60, 10_000]) {
      const cluster = new HostCluster(3, LEASE).withLeader();
      cluster.run(200);
      const leader = cluster.leader();
      leader.wallOffsetMs += step;
      expect(readHow(cluster, leader)).toBe('round');
      cluster.run(120);
      expect(readHow(cluster, leader)).toBe('lease');
      leader.wallOffsetMs += 40;
      expect(readHow(cluster, leader)).toBe('lease');
    }
  });

  test('is not used if the machine is suspended between evaluation and response', () => {
    const cluster = new HostCluster(3, LEASE).withLeader();
    cluster.write('a');
    cluster.run(200);
    const leader = cluster.leader();
    const before = leader.host.stats().leaseReads;
    // The monotonic clock stops during a suspension; only the wall clock reveals it.
    let steps = 1;
    const look = leader.look(1, () => {
      if (steps-- > 0) leader.wallOffsetMs += 30_000;
    });
    cluster.until(() => look.isDone);
    expect(look.evaluations).toBe(2);
    expect(leader.host.stats().leaseReads).toBe(before);
  });

  test('ends when TimeoutNow is sent and is not renewed in that term if the transfer fails', () => {
    const cluster = new HostCluster(3, LEASE).withLeader();
    cluster.run(200);
    const leader = cluster.leader();
    const { term } = leader.replica().raft;
    const target = cluster.followers()[0] as HostStore;
    cluster.wires.tap = (frame) => !kindsIn(frame).includes(MessageKind.timeoutNow);
    expect(readHow(cluster, leader)).toBe('lease');
    leader.host.transferLeader(leader.replica(), target.replica().raftId);
    expect(readHow(cluster, leader)).toBe('round');
    cluster.run(3_000);
    expect(leader.replica().raft.term).toBe(term);
    expect(leader.replica().isServing).toBe(true);
    expect(readHow(cluster, leader)).toBe('round');
    // The replica is still leader, so work that needs confirmed leadership must not block forever.
    expect(leader.host.isSureToLead(leader.replica())).toBe(true);
  });

  test('does not delay a leadership transfer, and reads see earlier writes', () => {
    const cluster = new HostCluster(3, LEASE).withLeader();
    cluster.write('a');
    cluster.run(200);
    const old = cluster.leader();
    const target = cluster.followers()[1] as HostStore;
    old.host.transferLeader(old.replica(), target.replica().raftId);
    expect(cluster.until(() => cluster.leaderOf() === target)).toBeLessThan(20);
    expect(answered(cluster, target.look()).value).toBe('a');
  });

  test('TimeoutNow from an older term is ignored', () => {
    const cluster = new HostCluster(3, LEASE).withLeader();
    const old = cluster.leader();
    const target = cluster.followers()[0] as HostStore;
    const held: Sent[] = [];
    cluster.wires.tap = (frame) => {
      if (!kindsIn(frame).includes(MessageKind.timeoutNow)) return true;
      held.push(frame);
      return false;
    };
    old.host.transferLeader(old.replica(), target.replica().raftId);
    cluster.run(10);
    expect(held).toHaveLength(1);
    old.crash();
    cluster.until(() => cluster.leaderOf() !== undefined);
    cluster.wires.tap = () => true;
    old.start();
    cluster.run(500);
    const leader = cluster.leader();
    const { term } = leader.replica().raft;
    // The late frame comes over the new connection.
    cluster.wires.replay(held[0] as Sent);
    cluster.run(1_000);
    expect(cluster.leader()).toBe(leader);
    expect(leader.replica().raft.term).toBe(term);
  });
});

describe('no stale read', () => {
  test('by a leader that was partitioned while the others wrote', () => {
    for (const silent of [true, false]) {
      const cluster = new HostCluster(3, LEASE).withLeader();
      cluster.write('old');
      cluster.run(200);
      const old = cluster.leader();
      if (silent) {
        for (const other of cluster.followers()) {
          cluster.wires.silence(old.id, other.id);
          cluster.wires.silence(other.id, old.id);
        }
      } else {
        cluster.wires.isolate(old.id);
      }
      cluster.until(() => cluster.stores.some((store) => store !== old && store.replica().isServing));
      const next = cluster.stores.find((store) => store !== old && store.replica().isServing) as HostStore;
      const line = next.propose('new');
      cluster.until(() => line.outcome === 'applied');
      const look = old.look();
      cluster.run(50);
      expect(look.value).toBeUndefined();
      cluster.wires.heal();
      cluster.until(() => look.isDone);
      expect(look.value).not.toBe('old');
    }
  });

  test('by a leader whose follower lost its lease promise in a restart', () => {
    // Follower F supports the lease of leader L; C is partitioned from L. F restarts and loses its promise,
    // and C immediately requests its vote.
    const cluster = new HostCluster(3, LEASE).withLeader();
    cluster.write('old');
    cluster.run(200);
    const leader = cluster.leader();
    const [follower, candidate] = cluster.followers() as [HostStore, HostStore];
    cluster.wires.cut(leader.id, candidate.id);
    cluster.run(155);
    // C is campaigning, so the first message that F receives after its restart is from C.
    cluster.wires.cut(leader.id, follower.id);
    const promisedAt = cluster.time.monoMs();
    follower.crash();
    follower.start();
    for (let at = 0; at < 40; at++) {
      cluster.run(5);
      const other = [candidate, follower].find((store) => store.replica().isServing);
      if (other === undefined) continue;
      const line = other.propose('new');
      cluster.until(() => line.outcome !== 'open');
      const look = leader.look();
      cluster.run(0);
      expect(look.value).toBeUndefined();
      return;
    }
    expect(cluster.time.monoMs() - promisedAt).toBeGreaterThan(135);
    const look = leader.look();
    cluster.run(0);
    expect(look.value).toBeUndefined();
  });

  test('by a leader that transfers during a read: it responds before TimeoutNow or confirms again', () => {
    const cluster = new HostCluster(3, LEASE).withLeader();
    cluster.write('a');
    cluster.run(200);
    const leader = cluster.leader();
    const target = cluster.followers()[0] as HostStore;
    let isInTime: boolean | undefined;
    const look = leader.look(1, () => leader.host.transferLeader(leader.replica(), target.replica().raftId));
    cluster.wires.tap = (frame) => {
      if (kindsIn(frame).includes(MessageKind.timeoutNow)) isInTime ??= look.isDone;
      return true;
    };
    cluster.until(() => look.isDone && isInTime !== undefined);
    expect(isInTime || look.evaluations > 1 || look.refusal !== undefined).toBe(true);
  });

  test('reported staleness grows on a leader without a quorum and on its follower', () => {
    const cluster = new HostCluster(5, LEASE).withLeader();
    cluster.run(500);
    const leader = cluster.leader();
    const near = cluster.followers()[0] as HostStore;
    const age = (store: HostStore): number => store.replica().stalenessMs(cluster.time.monoMs());
    expect(age(leader)).toBeLessThan(120);
    expect(age(near)).toBeLessThan(120);
    // The majority elects a new leader within this time. If `near` could reach it, its data would be fresh again.
    cut(cluster, [leader, near], cluster.followers().slice(1));
    cluster.run(800);
    expect(leader.replica().isLeader).toBe(true);
    expect(age(near)).toBeGreaterThan(500);
    expect(age(leader)).toBeGreaterThan(500);
  });

  test('a follower that reaches both the old and the new leader never understates its staleness', () => {
    const cluster = new HostCluster(5, LEASE).withLeader();
    cluster.run(500);
    const old = cluster.leader();
    const [near, ...others] = cluster.followers() as [HostStore, ...HostStore[]];
    cut(cluster, [old], others);
    const leaseEndsAt = cluster.time.monoMs() + hostTuning.leaseMs;
    const { term } = old.replica().raft;
    while (near.replica().raft.term === term) {
      const now = cluster.time.monoMs();
      expect(near.replica().stalenessMs(now)).toBeGreaterThanOrEqual(now - leaseEndsAt);
      cluster.run(1);
    }
    cluster.run(300);
    expect([old.replica().isLeader, near.replica().leaderStore()]).toEqual([false, cluster.leader().id]);
    expect(near.replica().stalenessMs(cluster.time.monoMs())).toBeLessThan(120);
  });

  test('staleness is unbounded after a suspension until the replica contacts its peers again', () => {
    const cluster = new HostCluster(3, LEASE).withLeader();
    cluster.run(500);
    for (const store of [cluster.leader(), cluster.followers()[0] as HostStore]) {
      // The monotonic clock stops during a suspension; only the wall clock reveals it.
      store.wallOffsetMs += 3_000;
      expect(store.host.stalenessMs(store.replica())).toBe(Number.POSITIVE_INFINITY);
      cluster.run(300);
      expect(store.host.stalenessMs(store.replica())).toBeLessThan(120);
    }
  });

  test('a leader that was replaced while suspended does not reduce follower staleness', () => {
    const cluster = new HostCluster(5, LEASE).withLeader();
    cluster.run(500);
    const leader = cluster.leader();
    const [near, ...far] = cluster.followers() as [HostStore, ...HostStore[]];
    cut(cluster, [leader, near], far);
    leader.pause();
    const pausedAt = cluster.time.monoMs();
    cluster.until(() => far.includes(cluster.leaderOf() as HostStore));
    cluster.write('a');
    const writtenAt = cluster.time.monoMs();
    cluster.run(5_000);
    leader.monoOffsetMs -= cluster.time.monoMs() - pausedAt;
    leader.resume();
    expectOlderThan(cluster, near, writtenAt);
  });

  test.each([0, 13, 26, 39])(
    'a leader partitioned after a transfer %i ms into a heartbeat does not reduce follower staleness',
    (ms) => {
      const cluster = new HostCluster(5, LEASE).withLeader();
      cluster.run(500 + ms);
      const leader = cluster.leader();
      const [near, ...far] = cluster.followers() as [HostStore, HostStore, ...HostStore[]];
      cut(cluster, [near], far);
      for (const store of far) cluster.wires.silence(store.id, leader.id);
      leader.host.transferLeader(leader.replica(), far[0].replica().raftId);
      cluster.until(() => far.includes(cluster.leaderOf() as HostStore));
      cut(cluster, [leader], far);
      cluster.write('a');
      expectOlderThan(cluster, near, cluster.time.monoMs());
    },
  );

  test('without a lease, follower staleness stays within five heartbeats', () => {
    const cluster = new HostCluster().withLeader();
    cluster.run(500);
    const [follower] = cluster.followers() as [HostStore];
    for (let ms = 0; ms < 500; ms++) {
      cluster.run(1);
      expect(follower.host.stalenessMs(follower.replica())).toBeLessThan(270);
    }
  });

  test('leader staleness is the age of its first committed but unapplied entry', () => {
    const cluster = new HostCluster(3, { ...LEASE, replayBytesMax: 1 }).withLeader();
    const leader = cluster.leader();
    const age = (): number => leader.replica().stalenessMs(cluster.time.monoMs());
    cluster.run(500);
    leader.diskMs = 900;
    cluster.write('stalls apply');
    const line = leader.propose('a');
    cluster.until(() => leader.replica().raft.commitIndex > leader.replica().applied.index);
    expect(age()).toBeLessThan(170);
    cluster.run(600);
    expect(cluster.followers().map((store) => store.lines().at(-1))).toEqual(['a', 'a']);
    expect(age()).toBeGreaterThan(600);
    cluster.until(() => line.outcome === 'applied');
    expect(age()).toBeLessThan(120);
  });

  test.each([
    ['in transit', (cluster: HostCluster, to: HostStore) => cluster.wires.hold(cluster.leader().id, to.id)],
    ['while its receiver was paused', (_cluster: HostCluster, to: HostStore) => to.pause()],
  ])('a heartbeat delayed %s does not reduce staleness', (_where, stop) => {
    const cluster = new HostCluster(3, LEASE).withLeader();
    cluster.run(500);
    const leader = cluster.leader();
    const [follower] = cluster.followers() as [HostStore];
    const age = (): number => follower.replica().stalenessMs(cluster.time.monoMs());
    expect(age()).toBeLessThan(120);
    stop(cluster, follower);
    cluster.run(900);
    cluster.wires.release(leader.id, follower.id);
    follower.resume();
    cluster.run(1);
    expect(age()).toBeGreaterThan(900);
    cluster.run(100);
    expect(age()).toBeLessThan(120);
  });
});
