import { MessageKind, Reader } from '@flotilla/base';
import { FrameKind, readRaftMessage } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { Bench, type BenchStore } from './bench.ts';

interface Three {
  readonly bench: Bench;
  readonly leader: BenchStore;
  /** The follower that wins a tie as the transfer target. */
  readonly first: BenchStore;
  readonly second: BenchStore;
}

function three(bench: Bench): Three {
  const [first, second] = bench.withLeader().followers() as [BenchStore, BenchStore];
  return { bench, leader: bench.leader(), first, second };
}

/** The first follower appends entries but cannot apply them until its state store resumes. */
function withLaggingFollower(): Three {
  const group = three(
    new Bench(3, { replayBytesMax: 10_000, stateSlowMs: 3_600_000, stateStuckMs: 7_200_000 }),
  );
  group.first.state.stall();
  for (let at = 0; at < 20; at++) group.bench.write('x'.repeat(1_000));
  group.bench.run(100);
  return group;
}

/** Requests a transfer and writes once every 50 ms. Returns how long writes failed, in ms. */
function writeWhileTransferring({ bench, leader }: Three, ms: number, requestTransfer: () => void): number {
  let failedMs = 0;
  for (let at = 0; at < ms; at += 50) {
    requestTransfer();
    bench.run(25);
    const line = (bench.leaderOf() ?? leader).propose('a');
    bench.run(25);
    if (line.fate !== 'applied') failedMs += 50;
  }
  return failedMs;
}

describe('a follower with a complete log and a large apply backlog', () => {
  test.each<[string, (leader: BenchStore) => void]>([
    ['is unfit to lead', (leader) => leader.host.placement.transferToBest(leader.replica(), 'none')],
    ['is about to stop', (leader) => leader.host.drain()],
  ])('is tried once by a store that %s, before the other follower', (_, requestTransfer) => {
    const group = withLaggingFollower();
    const { bench, leader, second } = group;
    const failedMs = writeWhileTransferring(group, 10_000, () => {
      if (leader.replica().isLeader) requestTransfer(leader);
    });
    expect(failedMs).toBeLessThanOrEqual(1_100);
    expect(bench.leader().id).toBe(second.id);
  });

  test('is retried with exponential backoff, and becomes leader once it has caught up', () => {
    const group = withLaggingFollower();
    const { bench, leader, first } = group;
    const triedAt: number[] = [];
    const requestTransfer = (): void => {
      const isTried =
        leader.replica().isLeader && leader.host.placement.transferTo(leader.replica(), first.id);
      if (isTried) triedAt.push(bench.time.monoMs());
    };
    for (let second = 0; second < 800; second++) {
      requestTransfer();
      bench.run(1_000);
    }
    const gaps = triedAt.slice(1).map((at, before) => Math.round((at - (triedAt[before] as number)) / 1_000));
    expect(gaps).toEqual([4, 8, 16, 32, 64, 128, 256, 256]);
    bench.write('a');
    first.state.resume();
    bench.run(256_000);
    requestTransfer();
    bench.run(100);
    expect(bench.leader().id).toBe(first.id);
  });

  test('does not prevent a draining store from retrying the other follower after a lost TimeoutNow', () => {
    const group = withLaggingFollower();
    const { bench, leader, second } = group;
    let isLost = false;
    bench.wires.tap = ({ to, kind, body }) => {
      if (isLost || to !== second.id || kind !== FrameKind.raft) return true;
      isLost = readRaftMessage(new Reader(body)).message.kind === MessageKind.timeoutNow;
      return !isLost;
    };
    writeWhileTransferring(group, 3_500, () => leader.host.drain());
    expect([isLost, bench.leader().id]).toEqual([true, second.id]);
  });

  test('ignores TimeoutNow once the leader has abandoned the transfer', () => {
    const group = withLaggingFollower();
    const { bench, leader, first } = group;
    const { term } = leader.replica().raft;
    expect(leader.host.placement.transferTo(leader.replica(), first.id)).toBe(true);
    writeWhileTransferring(group, 2_000, () => {});
    // The follower catches up while an entry is in flight. A campaign would depose the leader and win no
    // votes.
    bench.wires.hold(leader.id, first.id);
    bench.write('b');
    first.state.resume();
    bench.run(20);
    bench.wires.release(leader.id, first.id);
    expect(writeWhileTransferring(group, 3_000, () => {})).toBe(0);
    expect(leader.replica().raft.term).toBe(term);
  });
});

describe('follower lag is measured in time, not entries', () => {
  test('a follower with a 40 ms round trip receives leadership while hundreds of entries behind', () => {
    const { bench, leader, first } = three(new Bench());
    bench.wires.tap = ({ from, to }) => {
      bench.wires.delayMs = from === first.id || to === first.id ? 20 : 0.5;
      return true;
    };
    for (let ms = 0; ms < 600; ms++) {
      for (let at = 0; at < 20; at++) leader.propose('a');
      bench.run(1);
    }
    const { raft } = leader.replica();
    expect(raft.commitIndex - (raft.matchOf(first.replica().raftId) ?? 0)).toBeGreaterThan(700);
    expect(leader.host.placement.transferTo(leader.replica(), first.id)).toBe(true);
    expect(bench.until(() => bench.leaderOf() === first)).toBeLessThan(200);
  });

  test('a follower with a stalled log does not receive leadership while one entry behind', () => {
    const { bench, leader, first } = three(new Bench());
    first.log.stall();
    bench.write('a');
    bench.run(550);
    expect(leader.host.placement.transferTo(leader.replica(), first.id)).toBe(false);
  });
});
