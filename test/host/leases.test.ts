import { MessageKind, Reader } from '@flotilla/base';
import { hostTuning } from '@flotilla/host';
import { FrameKind, readRaftMessage } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { Bench, type BenchStore } from './bench.ts';
import type { Sent } from './fake-links.ts';
import type { JournalRead } from './journal.ts';

function kindsIn(frame: Sent): MessageKind[] {
  if (frame.kind !== FrameKind.raft) return [];
  const from = new Reader(frame.body);
  const kinds: MessageKind[] = [];
  while (from.remaining > 0) kinds.push(readRaftMessage(from).message.kind);
  return kinds;
}

function answered(bench: Bench, look: JournalRead): JournalRead {
  bench.until(() => look.isDone);
  return look;
}

/** Reads at the leader and returns how the read was confirmed. */
function readHow(bench: Bench, store: BenchStore): 'lease' | 'round' {
  const before = store.host.figures().leaseReads;
  answered(bench, store.look());
  return store.host.figures().leaseReads > before ? 'lease' : 'round';
}

function cut(bench: Bench, stores: readonly BenchStore[], others: readonly BenchStore[]): void {
  for (const store of stores) {
    for (const other of others) {
      bench.wires.silence(store.id, other.id);
      bench.wires.silence(other.id, store.id);
    }
  }
}

/** Asserts for 500 ms that a store that lacks the write at `writtenAt` never understates its staleness. */
function expectOlderThan(bench: Bench, store: BenchStore, writtenAt: number): void {
  for (let ms = 0; ms < 500; ms++) {
    bench.run(1);
    expect(store.host.stalenessMs(store.replica())).toBeGreaterThanOrEqual(bench.time.monoMs() - writtenAt);
  }
  expect(store.lines()).toEqual([]);
}

describe('the lease', () => {
  test('serves reads without network traffic; a follower reads the same value through the leader', () => {
    const bench = new Bench().withLeader();
    bench.write('a');
    bench.run(100);
    const leader = bench.leader();
    const frames = bench.wires.frames;
    const look = leader.look();
    bench.run(0);
    expect(look.value).toBe('a');
    expect(bench.wires.frames).toBe(frames);
    for (const follower of bench.followers()) expect(answered(bench, follower.look()).value).toBe('a');
  });

  test('is not needed to confirm leadership, which takes a recent quorum response and no stall', () => {
    for (const leaseEnabled of [true, false]) {
      const bench = new Bench(3, { leaseEnabled }).withLeader();
      bench.run(200);
      const leader = bench.leader();
      expect(bench.stores.filter((store) => store.host.isSureToLead(store.replica()))).toEqual([leader]);
      leader.pause();
      bench.run(160);
      expect(leader.host.isSureToLead(leader.replica())).toBe(false);
      leader.resume();
      bench.run(200);
      expect(bench.leaderOf()?.host.isSureToLead(bench.leader().replica())).toBe(true);
    }
  });

  test('requires both majorities in a joint configuration (thesis 4.3)', () => {
    const bench = new Bench().withLeader();
    bench.run(200);
    const { host } = bench.leader();
    const replica = bench.leader().replica();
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
    const bench = new Bench().withLeader();
    bench.write('a');
    bench.run(100);
    bench.wires.delayMs = 200;
    bench.run(1_000);
    for (const store of [bench.leader(), ...bench.followers()]) {
      const look = store.look();
      bench.run(1_500);
      expect([look.isDone, look.value]).toEqual([true, 'a']);
    }
  });

  test('can be disabled, so that every read in a multi-voter group uses ReadIndex', () => {
    const bench = new Bench(3, { leaseEnabled: false }).withLeader();
    bench.run(200);
    expect(readHow(bench, bench.leader())).toBe('round');
  });

  test.each([true, false])(
    'is not needed by a single voter, which responds immediately (lease: %s)',
    (leaseEnabled) => {
      const bench = new Bench(1, { leaseEnabled }).withLeader();
      bench.write('a');
      const look = bench.leader().look();
      bench.run(0);
      expect(look.value).toBe('a');
      // After a clock step the voter uses ReadIndex, which completes immediately.
      bench.leader().wallOffsetMs += 1_000;
      const next = bench.leader().look();
      bench.run(0);
      expect(next.value).toBe('a');
    },
  );

  test('does not exist before the first entry of the term is committed and applied', () => {
    const bench = new Bench().withLeader();
    bench.write('a');
    const old = bench.leader();
    // The next leader wins the election but receives no acknowledgement of its first entry.
    bench.wires.tap = (frame) => !kindsIn(frame).includes(MessageKind.appResp);
    old.crash();
    bench.until(() => bench.stores.some((store) => store.isRunning && store.replica().isLeader));
    const next = bench.stores.find((store) => store.isRunning && store.replica().isLeader) as BenchStore;
    const look = next.look();
    bench.run(200);
    expect(look.isDone).toBe(false);
    expect(next.host.figures().leaseReads).toBe(0);
    bench.wires.tap = () => true;
    expect(answered(bench, look).value).toBe('a');
  });

  test('expires 135 ms after the last acknowledged round was sent, and not before', () => {
    const bench = new Bench().withLeader();
    const leader = bench.leader();
    bench.write('a');
    let stamp = 0;
    bench.wires.tap = (frame) => {
      if (frame.kind === FrameKind.beat && frame.from === leader.id) stamp = bench.time.monoMs();
      return true;
    };
    bench.run(200);
    bench.run(stamp + 60 - bench.time.monoMs());
    const last = stamp;
    expect(bench.time.monoMs()).toBe(last + 10);
    for (const follower of bench.followers()) bench.wires.silence(follower.id, leader.id);
    bench.run(124);
    const inside = leader.look();
    bench.run(0);
    expect(inside.value).toBe('a');
    bench.run(2);
    const outside = leader.look();
    bench.run(20);
    expect(outside.isDone).toBe(false);
  });

  test('starts when the round is sent, not when the response arrives', () => {
    const bench = new Bench().withLeader();
    const leader = bench.leader();
    bench.run(200);
    for (const follower of bench.followers()) bench.wires.hold(follower.id, leader.id);
    bench.run(200);
    // All responses arrive together. The lease runs from the send time of the latest acknowledged round.
    const sent: number[] = [];
    bench.wires.tap = (frame) => {
      if (frame.kind === FrameKind.beat && frame.from === leader.id) sent.push(bench.time.monoMs());
      return true;
    };
    bench.run(60);
    bench.wires.tap = () => true;
    for (const follower of bench.followers()) {
      bench.wires.silence(leader.id, follower.id);
      bench.wires.release(follower.id, leader.id);
    }
    const age = bench.time.monoMs() - (sent.at(-1) as number);
    bench.run(1);
    bench.run(135 - age - 1 + 3);
    const look = leader.look();
    bench.run(10);
    expect(look.isDone).toBe(false);
  });

  test('is invalid after an event loop stall until a later round is acknowledged', () => {
    const bench = new Bench().withLeader();
    bench.write('a');
    bench.run(200);
    const leader = bench.leader();
    leader.pause();
    bench.run(160);
    const before = leader.host.figures().leaseReads;
    const look = leader.look();
    leader.resume();
    bench.until(() => look.isDone);
    expect(leader.host.figures().leaseReads).toBe(before);
    bench.run(200);
    expect(readHow(bench, bench.leader())).toBe('lease');
  });

  test('is invalid after a stall just over the limit, at any offset between two ticks', () => {
    for (let at = 0; at < 50; at += 5) {
      const bench = new Bench().withLeader();
      bench.write('a');
      bench.run(200 + at);
      const leader = bench.leader();
      leader.pause();
      bench.run(101);
      const before = leader.host.figures().leaseReads;
      const look = leader.look();
      leader.resume();
      bench.until(() => look.isDone);
      expect(leader.host.figures().leaseReads).toBe(before);
    }
  });

  test('is invalid after a wall clock step in either direction until a later round is acknowledged', () => {
    for (const step of [60, -60, 10_000]) {
      const bench = new Bench().withLeader();
      bench.run(200);
      const leader = bench.leader();
      leader.wallOffsetMs += step;
      expect(readHow(bench, leader)).toBe('round');
      bench.run(120);
      expect(readHow(bench, leader)).toBe('lease');
      leader.wallOffsetMs += 40;
      expect(readHow(bench, leader)).toBe('lease');
    }
  });

  test('is not used if the machine is suspended between evaluation and response', () => {
    const bench = new Bench().withLeader();
    bench.write('a');
    bench.run(200);
    const leader = bench.leader();
    const before = leader.host.figures().leaseReads;
    // The monotonic clock stops during a suspension; only the wall clock reveals it.
    let steps = 1;
    const look = leader.look(1, () => {
      if (steps-- > 0) leader.wallOffsetMs += 30_000;
    });
    bench.until(() => look.isDone);
    expect(look.evaluations).toBe(2);
    expect(leader.host.figures().leaseReads).toBe(before);
  });

  test('ends when TimeoutNow is sent and is not renewed in that term if the transfer fails', () => {
    const bench = new Bench().withLeader();
    bench.run(200);
    const leader = bench.leader();
    const { term } = leader.replica().raft;
    const target = bench.followers()[0] as BenchStore;
    bench.wires.tap = (frame) => !kindsIn(frame).includes(MessageKind.timeoutNow);
    expect(readHow(bench, leader)).toBe('lease');
    leader.host.transferLeader(leader.replica(), target.replica().raftId);
    expect(readHow(bench, leader)).toBe('round');
    bench.run(3_000);
    expect(leader.replica().raft.term).toBe(term);
    expect(leader.replica().isServing).toBe(true);
    expect(readHow(bench, leader)).toBe('round');
    // The replica is still leader, so work that needs confirmed leadership must not block forever.
    expect(leader.host.isSureToLead(leader.replica())).toBe(true);
  });

  test('does not delay a leadership transfer, and reads see earlier writes', () => {
    const bench = new Bench().withLeader();
    bench.write('a');
    bench.run(200);
    const old = bench.leader();
    const target = bench.followers()[1] as BenchStore;
    old.host.transferLeader(old.replica(), target.replica().raftId);
    expect(bench.until(() => bench.leaderOf() === target)).toBeLessThan(20);
    expect(answered(bench, target.look()).value).toBe('a');
  });

  test('TimeoutNow from an older term is ignored', () => {
    const bench = new Bench().withLeader();
    const old = bench.leader();
    const target = bench.followers()[0] as BenchStore;
    const held: Sent[] = [];
    bench.wires.tap = (frame) => {
      if (!kindsIn(frame).includes(MessageKind.timeoutNow)) return true;
      held.push(frame);
      return false;
    };
    old.host.transferLeader(old.replica(), target.replica().raftId);
    bench.run(10);
    expect(held).toHaveLength(1);
    old.crash();
    bench.until(() => bench.leaderOf() !== undefined);
    bench.wires.tap = () => true;
    old.start();
    bench.run(500);
    const leader = bench.leader();
    const { term } = leader.replica().raft;
    // The late frame comes over the new connection.
    bench.wires.replay(held[0] as Sent);
    bench.run(1_000);
    expect(bench.leader()).toBe(leader);
    expect(leader.replica().raft.term).toBe(term);
  });
});

describe('no stale read', () => {
  test('by a leader that was partitioned while the others wrote', () => {
    for (const silent of [true, false]) {
      const bench = new Bench().withLeader();
      bench.write('old');
      bench.run(200);
      const old = bench.leader();
      if (silent) {
        for (const other of bench.followers()) {
          bench.wires.silence(old.id, other.id);
          bench.wires.silence(other.id, old.id);
        }
      } else {
        bench.wires.isolate(old.id);
      }
      bench.until(() => bench.stores.some((store) => store !== old && store.replica().isServing));
      const next = bench.stores.find((store) => store !== old && store.replica().isServing) as BenchStore;
      const line = next.propose('new');
      bench.until(() => line.fate === 'applied');
      const look = old.look();
      bench.run(50);
      expect(look.value).toBeUndefined();
      bench.wires.heal();
      bench.until(() => look.isDone);
      expect(look.value).not.toBe('old');
    }
  });

  test('by a leader whose follower lost its lease promise in a restart', () => {
    // Follower F supports the lease of leader L; C is partitioned from L. F restarts and loses its promise,
    // and C immediately requests its vote.
    const bench = new Bench().withLeader();
    bench.write('old');
    bench.run(200);
    const leader = bench.leader();
    const [follower, candidate] = bench.followers() as [BenchStore, BenchStore];
    bench.wires.cut(leader.id, candidate.id);
    bench.run(155);
    // C is campaigning, so the first message that F receives after its restart is from C.
    bench.wires.cut(leader.id, follower.id);
    const promisedAt = bench.time.monoMs();
    follower.crash();
    follower.start();
    for (let at = 0; at < 40; at++) {
      bench.run(5);
      const other = [candidate, follower].find((store) => store.replica().isServing);
      if (other === undefined) continue;
      const line = other.propose('new');
      bench.until(() => line.fate !== 'open');
      const look = leader.look();
      bench.run(0);
      expect(look.value).toBeUndefined();
      return;
    }
    expect(bench.time.monoMs() - promisedAt).toBeGreaterThan(135);
    const look = leader.look();
    bench.run(0);
    expect(look.value).toBeUndefined();
  });

  test('by a leader that transfers during a read: it responds before TimeoutNow or confirms again', () => {
    const bench = new Bench().withLeader();
    bench.write('a');
    bench.run(200);
    const leader = bench.leader();
    const target = bench.followers()[0] as BenchStore;
    let isInTime: boolean | undefined;
    const look = leader.look(1, () => leader.host.transferLeader(leader.replica(), target.replica().raftId));
    bench.wires.tap = (frame) => {
      if (kindsIn(frame).includes(MessageKind.timeoutNow)) isInTime ??= look.isDone;
      return true;
    };
    bench.until(() => look.isDone && isInTime !== undefined);
    expect(isInTime || look.evaluations > 1 || look.refusal !== undefined).toBe(true);
  });

  test('reported staleness grows on a leader without a quorum and on its follower', () => {
    const bench = new Bench(5).withLeader();
    bench.run(500);
    const leader = bench.leader();
    const near = bench.followers()[0] as BenchStore;
    const age = (store: BenchStore): number => store.replica().stalenessMs(bench.time.monoMs());
    expect(age(leader)).toBeLessThan(120);
    expect(age(near)).toBeLessThan(120);
    // The majority elects a new leader within this time. If `near` could reach it, its data would be fresh again.
    cut(bench, [leader, near], bench.followers().slice(1));
    bench.run(800);
    expect(leader.replica().isLeader).toBe(true);
    expect(age(near)).toBeGreaterThan(500);
    expect(age(leader)).toBeGreaterThan(500);
  });

  test('a follower that reaches both the old and the new leader never understates its staleness', () => {
    const bench = new Bench(5).withLeader();
    bench.run(500);
    const old = bench.leader();
    const [near, ...others] = bench.followers() as [BenchStore, ...BenchStore[]];
    cut(bench, [old], others);
    const leaseEndsAt = bench.time.monoMs() + hostTuning.leaseMs;
    const { term } = old.replica().raft;
    while (near.replica().raft.term === term) {
      const now = bench.time.monoMs();
      expect(near.replica().stalenessMs(now)).toBeGreaterThanOrEqual(now - leaseEndsAt);
      bench.run(1);
    }
    bench.run(300);
    expect([old.replica().isLeader, near.replica().leaderStore()]).toEqual([false, bench.leader().id]);
    expect(near.replica().stalenessMs(bench.time.monoMs())).toBeLessThan(120);
  });

  test('staleness is unbounded after a suspension until the replica contacts its peers again', () => {
    const bench = new Bench().withLeader();
    bench.run(500);
    for (const store of [bench.leader(), bench.followers()[0] as BenchStore]) {
      // The monotonic clock stops during a suspension; only the wall clock reveals it.
      store.wallOffsetMs += 3_000;
      expect(store.host.stalenessMs(store.replica())).toBe(Number.POSITIVE_INFINITY);
      bench.run(300);
      expect(store.host.stalenessMs(store.replica())).toBeLessThan(120);
    }
  });

  test('a leader that was replaced while suspended does not reduce follower staleness', () => {
    const bench = new Bench(5).withLeader();
    bench.run(500);
    const leader = bench.leader();
    const [near, ...far] = bench.followers() as [BenchStore, ...BenchStore[]];
    cut(bench, [leader, near], far);
    leader.pause();
    const pausedAt = bench.time.monoMs();
    bench.until(() => far.includes(bench.leaderOf() as BenchStore));
    bench.write('a');
    const writtenAt = bench.time.monoMs();
    bench.run(5_000);
    leader.monoOffsetMs -= bench.time.monoMs() - pausedAt;
    leader.resume();
    expectOlderThan(bench, near, writtenAt);
  });

  test.each([0, 13, 26, 39])(
    'a leader partitioned after a transfer %i ms into a heartbeat does not reduce follower staleness',
    (ms) => {
      const bench = new Bench(5).withLeader();
      bench.run(500 + ms);
      const leader = bench.leader();
      const [near, ...far] = bench.followers() as [BenchStore, BenchStore, ...BenchStore[]];
      cut(bench, [near], far);
      for (const store of far) bench.wires.silence(store.id, leader.id);
      leader.host.transferLeader(leader.replica(), far[0].replica().raftId);
      bench.until(() => far.includes(bench.leaderOf() as BenchStore));
      cut(bench, [leader], far);
      bench.write('a');
      expectOlderThan(bench, near, bench.time.monoMs());
    },
  );

  test('without a lease, follower staleness stays within five heartbeats', () => {
    const bench = new Bench(3, { leaseEnabled: false }).withLeader();
    bench.run(500);
    const [follower] = bench.followers() as [BenchStore];
    for (let ms = 0; ms < 500; ms++) {
      bench.run(1);
      expect(follower.host.stalenessMs(follower.replica())).toBeLessThan(270);
    }
  });

  test('leader staleness is the age of its first committed but unapplied entry', () => {
    const bench = new Bench().withLeader();
    const leader = bench.leader();
    const age = (): number => leader.replica().stalenessMs(bench.time.monoMs());
    bench.run(500);
    leader.diskMs = 900;
    const line = leader.propose('a');
    bench.until(() => leader.replica().raft.commitIndex > leader.replica().applied.index);
    expect(age()).toBeLessThan(170);
    bench.run(600);
    expect(bench.followers().map((store) => store.lines())).toEqual([['a'], ['a']]);
    expect(age()).toBeGreaterThan(600);
    bench.until(() => line.fate === 'applied');
    expect(age()).toBeLessThan(120);
  });

  test.each([
    ['in transit', (bench: Bench, to: BenchStore) => bench.wires.hold(bench.leader().id, to.id)],
    ['while its receiver was paused', (_bench: Bench, to: BenchStore) => to.pause()],
  ])('a heartbeat delayed %s does not reduce staleness', (_where, stop) => {
    const bench = new Bench().withLeader();
    bench.run(500);
    const leader = bench.leader();
    const [follower] = bench.followers() as [BenchStore];
    const age = (): number => follower.replica().stalenessMs(bench.time.monoMs());
    expect(age()).toBeLessThan(120);
    stop(bench, follower);
    bench.run(900);
    bench.wires.release(leader.id, follower.id);
    follower.resume();
    bench.run(1);
    expect(age()).toBeGreaterThan(900);
    bench.run(100);
    expect(age()).toBeLessThan(120);
  });
});
