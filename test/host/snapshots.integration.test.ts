import { CorruptionError, Reader } from '@flotilla/base';
import { type HostTuning, hostTuning } from '@flotilla/host';
import { Lane } from '@flotilla/ports';
import { FrameKind, readSnapshotAck, readSnapshotChunk, SnapshotAckStatus } from '@flotilla/wire';
import { describe, expect, test, vi } from 'vitest';
import { HostCluster, type HostStore } from './cluster.ts';

const SMALL_LOG = { logKeepBytes: 2_000, snapshotSilenceMs: 2_000 };
const GROUP = { gid: 1, incarnation: 1 };

function count(store: HostStore, name: string): number {
  return store.events.filter((event) => event.startsWith(name)).length;
}

function countItems(items: Uint8Array): number {
  let found = 0;
  for (const from = new Reader(items); from.remaining > 0; found++) {
    from.bytes16(items.length);
    from.bytes32(items.length);
  }
  return found;
}

/** Returns a cluster with a stopped follower whose missing entries have been compacted. */
function withLaggingFollower(
  lines = 60,
  lineBytes = 100,
  tuning: Partial<HostTuning> = {},
): { readonly cluster: HostCluster; readonly away: HostStore } {
  const cluster = new HostCluster(3, { ...SMALL_LOG, ...tuning }).withLeader();
  cluster.write('first');
  cluster.settle();
  const away = cluster.followers()[0] as HostStore;
  cluster.until(() => away.replica().durableIndex === away.replica().applied.index);
  away.crash();
  for (let at = 0; at < lines; at++) cluster.write(`line ${at} ${'x'.repeat(lineBytes)}`);
  cluster.run(100);
  expect(cluster.leader().replica().raft.firstIndex).toBeGreaterThan(away.log.span(GROUP).last + 1);
  return { cluster, away };
}

function caughtUp(cluster: HostCluster, store: HostStore): boolean {
  const leader = cluster.leaderOf();
  if (leader === undefined || !store.isRunning) return false;
  return store.host.replica(1)?.applied.index === leader.replica().applied.index;
}

/** Compares two journals without printing a large diff. */
function same(one: HostStore, other: HostStore, gid = 1): boolean {
  return one.lines(gid).join('\n') === other.lines(gid).join('\n');
}

describe('a snapshot', () => {
  test('catches up a follower that needs compacted entries, and replication resumes', () => {
    const { cluster, away } = withLaggingFollower();
    away.start();
    cluster.until(() => caughtUp(cluster, away));
    expect(away.events.some((event) => event.startsWith('snapshot-installed'))).toBe(true);
    expect(same(away, cluster.leader())).toBe(true);
    cluster.write('after');
    expect(cluster.settle().at(-1)).toBe('after');
    expect(same(away, cluster.leader())).toBe(true);
    // The installed state is durable: the log refers to the new generation.
    away.powerCut();
    away.start();
    cluster.settle();
    expect(same(away, cluster.leader())).toBe(true);
  });

  test('restarts immediately when only the bulk lane breaks', () => {
    const { cluster, away } = withLaggingFollower();
    const offers = (): number => count(cluster.leader(), 'snapshot-send');
    cluster.wires.tap = (frame) => frame.lane !== Lane.bulk;
    away.start();
    cluster.until(() => offers() === 1);
    cluster.run(20);
    cluster.wires.tap = () => true;
    cluster.wires.breakBulk(cluster.leader().id, away.id);
    cluster.run(500);
    expect(offers()).toBe(2);
    expect(caughtUp(cluster, away)).toBe(true);
    expect(same(away, cluster.leader())).toBe(true);
  });

  test('is not offered forever when its acknowledgement is lost', () => {
    const { cluster, away } = withLaggingFollower();
    const leader = cluster.leader();
    away.start();
    cluster.until(() => leader.events.some((event) => event.startsWith('snapshot-send')));
    cluster.wires.silence(away.id, leader.id);
    cluster.until(() => caughtUp(cluster, away));
    cluster.wires.cut(away.id, leader.id);
    cluster.run(100);
    cluster.wires.heal();
    const { raft } = leader.replica();
    cluster.until(() => raft.matchOf(away.replica().raftId) === raft.lastIndex);
    expect(cluster.leader()).toBe(leader);
  });

  test('of several chunks arrives intact during writes', () => {
    const { cluster, away } = withLaggingFollower(12, 200_000);
    away.start();
    for (let at = 0; at < 20; at++) {
      cluster.run(2);
      cluster.write(`meanwhile ${at}`);
    }
    cluster.until(() => caughtUp(cluster, away));
    expect(same(away, cluster.leader())).toBe(true);
  });

  test('is followed by log replication despite ongoing writes and short log retention', () => {
    const { cluster, away } = withLaggingFollower(40, 100_000);
    away.diskMs = 20;
    away.start();
    const leader = cluster.leader();
    const lag = (): number => leader.replica().applied.index - away.replica().applied.index;
    for (let at = 0; lag() > 30; at++) {
      expect(at).toBeLessThan(1_000);
      leader.propose(`meanwhile ${at} ${'x'.repeat(100)}`);
      cluster.run(2);
    }
    expect(count(away, 'snapshot-installed')).toBe(1);
  });

  test('retains the log beyond its limit if the snapshot is larger still', () => {
    const { cluster, away } = withLaggingFollower(40, 100_000, {
      logHoldBytes: 500_000,
      snapshotBytesPerSecond: 4e6,
    });
    away.start();
    const leader = cluster.leader();
    for (let at = 0; count(away, 'snapshot-installed') === 0; at++) {
      expect(at).toBeLessThan(100);
      leader.propose('x'.repeat(100_000));
      cluster.run(50);
    }
    expect(leader.log.bytes(GROUP)).toBeGreaterThan(1_500_000);
    cluster.until(() => caughtUp(cluster, away));
    expect(count(leader, 'snapshot-send')).toBe(1);
  });

  test.each([
    ['its limit and the four chunks that were sent', { logHoldBytes: 50_000 }, 1e12, 850_000],
    ['the available disk space', {}, hostTuning.diskFullBytes + 300_000, 300_000],
  ])('is abandoned when the retained log exceeds %s', (_, tuning, freeBytes, heldBytes) => {
    const { cluster, away } = withLaggingFollower(10, 100_000, { ...tuning, snapshotSilenceMs: 60_000 });
    const leader = cluster.leader();
    leader.freeBytes = freeBytes;
    away.start();
    cluster.until(() => count(leader, 'snapshot-send') === 1);
    away.pause();
    cluster.run(1_000);
    let most = 0;
    for (let at = 0; count(leader, 'snapshot-abandoned') === 0; at++) {
      expect(at).toBeLessThan(200);
      cluster.write('x'.repeat(10_000));
      cluster.run(20);
      most = Math.max(most, leader.log.bytes(GROUP));
    }
    expect(Math.abs(most - heldBytes)).toBeLessThan(30_000);
    away.resume();
    cluster.until(() => caughtUp(cluster, away));
  });

  test('runs ahead of a slow disk by a bounded amount', () => {
    const { cluster, away } = withLaggingFollower(48, 250_000, { snapshotAheadBytesMax: 4_000_000 });
    away.start();
    away.state.stall();
    let chunks = 0;
    cluster.wires.tap = ({ kind }) => {
      if (kind === FrameKind.snapshotChunk) chunks++;
      return true;
    };
    cluster.run(1_000);
    // 15 chunks fit in the byte limit, and one window is in flight. Their acknowledgements have widened it.
    expect(chunks).toBe(15 + 9);
    away.state.resume();
    cluster.until(() => caughtUp(cluster, away));
    expect(count(cluster.leader(), 'snapshot-send')).toBe(1);
    expect(same(away, cluster.leader())).toBe(true);
  });

  test('of small records is read 1,024 records per step', () => {
    const { cluster, away } = withLaggingFollower(3_000, 1);
    const counts: number[] = [];
    cluster.wires.tap = ({ kind, body }) => {
      if (kind !== FrameKind.snapshotChunk) return true;
      counts.push(countItems(readSnapshotChunk(body).items));
      return true;
    };
    away.start();
    cluster.until(() => caughtUp(cluster, away));
    expect(counts.slice(0, -1)).toEqual([1_024, 1_024]);
  });

  test('respects the rate limit of its sender', () => {
    const { cluster, away } = withLaggingFollower(40, 100_000, { snapshotBytesPerSecond: 1e6 });
    away.start();
    const tookMs = cluster.until(() => caughtUp(cluster, away));
    expect(tookMs).toBeGreaterThan(3_700);
    expect(tookMs).toBeLessThan(4_300);
  });

  test('shares the rate limit with a concurrent snapshot', () => {
    const cluster = new HostCluster(5, { ...SMALL_LOG, snapshotBytesPerSecond: 1e6 }).withLeader();
    const away = cluster.followers().slice(0, 2);
    for (const store of away) store.crash();
    for (let at = 0; at < 10; at++) cluster.write('x'.repeat(200_000));
    cluster.run(100);
    for (const store of away) store.start();
    cluster.until(() => away.some((store) => caughtUp(cluster, store)));
    expect(cluster.until(() => away.every((store) => caughtUp(cluster, store)))).toBeLessThan(500);
  });

  test('is installed atomically, whenever the receiver loses power', () => {
    // Measure the duration first, then cut the power at every half millisecond of it.
    const baseline = withLaggingFollower(4, 100_000);
    baseline.away.start();
    const took = baseline.cluster.until(() => caughtUp(baseline.cluster, baseline.away));
    expect(took).toBeLessThan(500);
    let installed = 0;
    for (let at = 19.75; at < took + 2; at += 0.5) {
      const { cluster, away } = withLaggingFollower(4, 100_000);
      away.start();
      cluster.run(at);
      const keepAll = Math.floor(at * 2) % 2 === 0;
      away.powerCut((pending) => (keepAll ? pending : 0));
      away.start();
      const lines = away.lines();
      const all = cluster.leader().lines();
      expect(lines).toEqual(all.slice(0, lines.length));
      expect([1, all.length]).toContain(lines.length);
      if (lines.length > 1) installed++;
      cluster.until(() => caughtUp(cluster, away), 5_000);
      expect(away.lines().length).toBe(all.length);
    }
    expect(installed).toBeGreaterThan(0);
  });

  test('keeps the old state until the log refers to the new one', () => {
    const { cluster, away } = withLaggingFollower();
    away.start();
    cluster.until(() => count(away, 'snapshot-receive') > 0);
    // The state store keeps committing, so a premature delete would be permanent.
    away.log.stall();
    cluster.run(1_000);
    expect(away.log.pendingCommits).toBeGreaterThan(0);
    away.powerCut();
    away.log.resume();
    away.start();
    expect(away.replica().broken).toBeUndefined();
    expect(away.lines()).toEqual(['first']);
    cluster.until(() => caughtUp(cluster, away));
    expect(same(away, cluster.leader())).toBe(true);
  });

  test('stays intact when staged during the cleanup of an earlier snapshot', () => {
    const { cluster, away } = withLaggingFollower(8, 150_000);
    // Orphaned keys of an interrupted snapshot, enough to make their removal slow.
    const { state } = away;
    for (let at = 0; at < 20_000; at++) {
      const key = new Uint8Array(22);
      const view = new DataView(key.buffer);
      view.setUint32(0, 1);
      view.setUint32(8, 1);
      view.setUint32(12, 2);
      view.setUint8(16, 1);
      view.setUint32(18, 1_000_000 + at);
      state.put(key, Uint8Array.of(1));
    }
    state.commit(() => {});
    cluster.run(1);
    away.start();
    cluster.until(() => caughtUp(cluster, away));
    cluster.run(2_000);
    away.crash();
    away.start();
    cluster.settle();
    expect(same(away, cluster.leader())).toBe(true);
  });

  test('is restarted when its offer, acknowledgement or chunks are lost', () => {
    for (const kind of [FrameKind.snapshotOffer, FrameKind.snapshotAck, FrameKind.snapshotChunk]) {
      const { cluster, away } = withLaggingFollower(8, 150_000);
      let lost = 0;
      cluster.wires.tap = (frame) => frame.kind !== kind || ++lost > 3;
      away.start();
      cluster.until(() => caughtUp(cluster, away), 20_000);
      expect(lost).toBeGreaterThan(3);
      expect(same(away, cluster.leader())).toBe(true);
    }
  });

  test('with a flipped bit is refused and sent again', () => {
    const { cluster, away } = withLaggingFollower();
    let flips = 1;
    cluster.wires.tap = (frame) => {
      if (frame.kind === FrameKind.snapshotChunk && flips-- > 0) {
        const at = frame.body.length - 1;
        frame.body[at] = (frame.body[at] as number) ^ 1;
      }
      return true;
    };
    away.start();
    cluster.until(() => caughtUp(cluster, away));
    expect(away.events.some((event) => event.includes('the digest does not match'))).toBe(true);
    expect(same(away, cluster.leader())).toBe(true);
  });

  test('whose staged copy is corrupt is refused and sent again', () => {
    const { cluster, away } = withLaggingFollower();
    away.start();
    vi.spyOn(away.state, 'get').mockImplementationOnce(() => {
      throw new CorruptionError('injected corruption');
    });
    cluster.until(() => caughtUp(cluster, away));
    expect(away.events.find((event) => event.startsWith('snapshot-refused'))).toContain(
      'injected corruption',
    );
    expect(same(away, cluster.leader())).toBe(true);
  });

  test('is sent by the next leader when the sender crashes', () => {
    const { cluster, away } = withLaggingFollower(8, 150_000);
    const old = cluster.leader();
    away.start();
    cluster.until(() => away.events.some((event) => event.startsWith('snapshot-receive')));
    cluster.run(1);
    old.crash();
    cluster.until(() => cluster.leaderOf() !== undefined);
    cluster.until(() => caughtUp(cluster, away));
    expect(same(away, cluster.leader())).toBe(true);
    old.start();
    cluster.settle();
    expect(same(old, cluster.leader())).toBe(true);
  });

  test.each([
    ['received', 2, 2],
    ['sent by each of two stores', 9, 4],
  ])('is one of at most two that are %s, and all groups catch up', (_who, snapshotsInMax, limit) => {
    const cluster = new HostCluster(3, { ...SMALL_LOG, snapshotsInMax }).start();
    const gids = [1, 2, 3, 4, 5, 6];
    for (const gid of gids) cluster.createGroup(gid);
    cluster.until(() => gids.every((gid) => cluster.leaderOf(gid) !== undefined));
    for (const gid of gids) cluster.write('first', gid);
    const away = cluster.store('s3');
    away.crash();
    cluster.until(() => gids.every((gid) => cluster.leaderOf(gid) !== undefined));
    for (const gid of gids) for (let at = 0; at < 40; at++) cluster.write(`${at} ${'y'.repeat(20_000)}`, gid);
    cluster.run(100);
    const second = cluster.store('s2');
    for (const gid of [2, 4, 6]) {
      const first = cluster.leader(gid);
      first.host.transferLeader(first.replica(gid), second.replica(gid).raftId);
      cluster.until(() => cluster.leaderOf(gid) === second);
    }
    let done = 0;
    let most = 0;
    cluster.wires.tap = ({ kind, body }) => {
      if (kind === FrameKind.snapshotAck && readSnapshotAck(body).verdict === SnapshotAckStatus.done) done++;
      const begun = count(away, 'snapshot-receive');
      most = Math.max(most, begun - done);
      return true;
    };
    // Slow enough that all six would overlap without the limit.
    away.diskMs = 200;
    away.start();
    const isThere = (gid: number): boolean =>
      away.host.replica(gid)?.applied.index === cluster.leaderOf(gid)?.replica(gid).applied.index;
    cluster.until(() => gids.every(isThere), 30_000);
    expect(most).toBe(limit);
    for (const gid of gids) expect(same(away, cluster.leader(gid), gid)).toBe(true);
  });

  test('is refused on a nearly full disk and accepted once space is available', () => {
    const { cluster, away } = withLaggingFollower();
    away.freeBytes = 1_000;
    away.start();
    cluster.run(1_000);
    expect(caughtUp(cluster, away)).toBe(false);
    away.freeBytes = 1e12;
    cluster.until(() => caughtUp(cluster, away));
    expect(same(away, cluster.leader())).toBe(true);
  });

  test('is aborted when the disk fills and sent again once space is available', () => {
    // More chunks than fit in one window.
    const { cluster, away } = withLaggingFollower(150, 10_000);
    cluster.wires.tap = ({ kind }) => {
      if (kind === FrameKind.snapshotAck) away.freeBytes = 1_000;
      return true;
    };
    away.start();
    cluster.run(1_000);
    expect(away.events.filter((event) => event.includes('the disk is full'))).toHaveLength(1);
    expect(caughtUp(cluster, away)).toBe(false);
    cluster.wires.tap = () => true;
    away.freeBytes = 1e12;
    cluster.until(() => caughtUp(cluster, away));
    expect(same(away, cluster.leader())).toBe(true);
  });

  test('is offered with backoff to a store with a full disk', () => {
    const { cluster, away } = withLaggingFollower();
    away.freeBytes = 1_000;
    let offers = 0;
    cluster.wires.tap = ({ kind }) => {
      if (kind === FrameKind.snapshotOffer) offers++;
      return true;
    };
    away.start();
    cluster.run(60_000);
    expect(offers).toBeGreaterThan(5);
    expect(offers).toBeLessThan(15);
    away.freeBytes = 1e12;
    cluster.until(() => caughtUp(cluster, away), 10_100);
  });

  test('compaction never passes the durable index, so a hung state store retains the log', () => {
    const cluster = new HostCluster(3, SMALL_LOG).withLeader();
    const leader = cluster.leader();
    cluster.settle();
    cluster.run(50);
    const durable = leader.replica().durableIndex;
    leader.state.stall();
    for (let at = 0; at < 50; at++) cluster.write(`line ${at} ${'x'.repeat(200)}`);
    expect(leader.log.span(GROUP).first).toBeLessThanOrEqual(durable + 1);
    leader.powerCut();
    leader.start();
    expect(cluster.settle()).toHaveLength(50);
    expect(leader.lines()).toHaveLength(50);
  });
});

test('a store exits if its state hangs while it receives a snapshot', () => {
  const { cluster, away } = withLaggingFollower();
  away.start();
  away.state.stall();
  cluster.run(179_000);
  expect(away.fatal).toEqual([]);
  cluster.run(5_000);
  expect(away.fatal).toEqual([expect.stringMatching(/^70 a commit of the state has been pending/)]);
});
