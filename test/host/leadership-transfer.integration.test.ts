import { MessageKind, Reader } from '@flotilla/base';
import { FrameKind, readRaftMessage } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { HostCluster, type HostStore } from './cluster.ts';

interface Three {
  readonly cluster: HostCluster;
  readonly leader: HostStore;
  /** The follower that wins a tie as the transfer target. */
  readonly first: HostStore;
  readonly second: HostStore;
}

function three(cluster: HostCluster): Three {
  const [first, second] = cluster.withLeader().followers() as [HostStore, HostStore];
  return { cluster, leader: cluster.leader(), first, second };
}

/** The first follower appends entries but cannot apply them until its state store resumes. */
function withLaggingFollower(): Three {
  const group = three(
    new HostCluster(3, { replayBytesMax: 10_000, stateSlowMs: 3_600_000, stateStuckMs: 7_200_000 }),
  );
  group.first.state.stall();
  for (let at = 0; at < 20; at++) group.cluster.write('x'.repeat(1_000));
  group.cluster.run(100);
  return group;
}

/** Requests a transfer and writes once every 50 ms. Returns how long writes failed, in ms. */
function writeWhileTransferring({ cluster, leader }: Three, ms: number, requestTransfer: () => void): number {
  let failedMs = 0;
  for (let at = 0; at < ms; at += 50) {
    requestTransfer();
    cluster.run(25);
    const line = (cluster.leaderOf() ?? leader).propose('a');
    cluster.run(25);
    if (line.outcome !== 'applied') failedMs += 50;
  }
  return failedMs;
}

describe('a follower with a complete log and a large apply backlog', () => {
  test.each<[string, (leader: HostStore) => void]>([
    ['is unfit to lead', (leader) => leader.host.placement.transferToBest(leader.replica(), 'none')],
    ['is about to stop', (leader) => leader.host.drain()],
  ])('is tried once by a store that %s, before the other follower', (_, requestTransfer) => {
    const group = withLaggingFollower();
    const { cluster, leader, second } = group;
    const failedMs = writeWhileTransferring(group, 10_000, () => {
      if (leader.replica().isLeader) requestTransfer(leader);
    });
    expect(failedMs).toBeLessThanOrEqual(1_100);
    expect(cluster.leader().id).toBe(second.id);
  });

  test('is retried with exponential backoff, and becomes leader once it has caught up', () => {
    const group = withLaggingFollower();
    const { cluster, leader, first } = group;
    const triedAt: number[] = [];
    const requestTransfer = (): void => {
      const isTried =
        leader.replica().isLeader && leader.host.placement.transferTo(leader.replica(), first.id);
      if (isTried) triedAt.push(cluster.time.monoMs());
    };
    for (let second = 0; second < 800; second++) {
      requestTransfer();
      cluster.run(1_000);
    }
    const gaps = triedAt.slice(1).map((at, before) => Math.round((at - (triedAt[before] as number)) / 1_000));
    expect(gaps).toEqual([4, 8, 16, 32, 64, 128, 256, 256]);
    cluster.write('a');
    first.state.resume();
    cluster.run(256_000);
    requestTransfer();
    cluster.run(100);
    expect(cluster.leader().id).toBe(first.id);
  });

  test('does not prevent a draining store from retrying the other follower after a lost TimeoutNow', () => {
    const group = withLaggingFollower();
    const { cluster, leader, second } = group;
    let isLost = false;
    cluster.wires.tap = ({ to, kind, body }) => {
      if (isLost || to !== second.id || kind !== FrameKind.raft) return true;
      isLost = readRaftMessage(new Reader(body)).message.kind === MessageKind.timeoutNow;
      return !isLost;
    };
    writeWhileTransferring(group, 3_500, () => leader.host.drain());
    expect([isLost, cluster.leader().id]).toEqual([true, second.id]);
  });

  test('ignores TimeoutNow once the leader has abandoned the transfer', () => {
    const group = withLaggingFollower();
    const { cluster, leader, first } = group;
    const { term } = leader.replica().raft;
    expect(leader.host.placement.transferTo(leader.replica(), first.id)).toBe(true);
    writeWhileTransferring(group, 2_000, () => {});
    // The follower catches up while an entry is in flight. A campaign would depose the leader and win no
    // votes.
    cluster.wires.hold(leader.id, first.id);
    cluster.write('b');
    first.state.resume();
    cluster.run(20);
    cluster.wires.release(leader.id, first.id);
    expect(writeWhileTransferring(group, 3_000, () => {})).toBe(0);
    expect(leader.replica().raft.term).toBe(term);
  });
});

describe('follower lag is measured in time, not entries', () => {
  test('a follower with a 40 ms round trip receives leadership while hundreds of entries behind', () => {
    const { cluster, leader, first } = three(new HostCluster());
    cluster.wires.tap = ({ from, to }) => {
      cluster.wires.delayMs = from === first.id || to === first.id ? 20 : 0.5;
      return true;
    };
    for (let ms = 0; ms < 600; ms++) {
      for (let at = 0; at < 20; at++) leader.propose('a');
      cluster.run(1);
    }
    const { raft } = leader.replica();
    expect(raft.commitIndex - (raft.matchOf(first.replica().raftId) ?? 0)).toBeGreaterThan(700);
    expect(leader.host.placement.transferTo(leader.replica(), first.id)).toBe(true);
    expect(cluster.until(() => cluster.leaderOf() === first)).toBeLessThan(200);
  });

  test('a follower with a stalled log does not receive leadership while one entry behind', () => {
    const { cluster, leader, first } = three(new HostCluster());
    first.log.stall();
    cluster.write('a');
    cluster.run(550);
    expect(leader.host.placement.transferTo(leader.replica(), first.id)).toBe(false);
  });
});
