import { CorruptionError, Reader } from '@flotilla/base';
import { type HostTuning, hostTuning } from '@flotilla/host';
import { Lane } from '@flotilla/ports';
import { FrameKind, readSnapshotAck, readSnapshotChunk, SnapshotVerdict } from '@flotilla/wire';
import { describe, expect, test, vi } from 'vitest';
import { Bench, type BenchStore } from './bench.ts';

const SMALL_LOG = { logKeepBytes: 2_000, snapshotSilenceMs: 2_000 };
const GROUP = { gid: 1, incarnation: 1 };

function count(store: BenchStore, name: string): number {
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
): { readonly bench: Bench; readonly away: BenchStore } {
  const bench = new Bench(3, { ...SMALL_LOG, ...tuning }).withLeader();
  bench.write('first');
  bench.settle();
  const away = bench.followers()[0] as BenchStore;
  bench.until(() => away.replica().durableIndex === away.replica().applied.index);
  away.crash();
  for (let at = 0; at < lines; at++) bench.write(`line ${at} ${'x'.repeat(lineBytes)}`);
  bench.run(100);
  expect(bench.leader().replica().raft.firstIndex).toBeGreaterThan(away.log.span(GROUP).last + 1);
  return { bench, away };
}

function caughtUp(bench: Bench, store: BenchStore): boolean {
  const leader = bench.leaderOf();
  if (leader === undefined || !store.isRunning) return false;
  return store.host.replica(1)?.applied.index === leader.replica().applied.index;
}

/** Compares two journals without printing a large diff. */
function same(one: BenchStore, other: BenchStore, gid = 1): boolean {
  return one.lines(gid).join('\n') === other.lines(gid).join('\n');
}

describe('a snapshot', () => {
  test('catches up a follower that needs compacted entries, and replication resumes', () => {
    const { bench, away } = withLaggingFollower();
    away.start();
    bench.until(() => caughtUp(bench, away));
    expect(away.events.some((event) => event.startsWith('snapshot-installed'))).toBe(true);
    expect(same(away, bench.leader())).toBe(true);
    bench.write('after');
    expect(bench.settle().at(-1)).toBe('after');
    expect(same(away, bench.leader())).toBe(true);
    // The installed state is durable: the log refers to the new generation.
    away.powerCut();
    away.start();
    bench.settle();
    expect(same(away, bench.leader())).toBe(true);
  });

  test('restarts immediately when only the bulk lane breaks', () => {
    const { bench, away } = withLaggingFollower();
    const offers = (): number => count(bench.leader(), 'snapshot-send');
    bench.wires.tap = (frame) => frame.lane !== Lane.bulk;
    away.start();
    bench.until(() => offers() === 1);
    bench.run(20);
    bench.wires.tap = () => true;
    bench.wires.breakBulk(bench.leader().id, away.id);
    bench.run(500);
    expect(offers()).toBe(2);
    expect(caughtUp(bench, away)).toBe(true);
    expect(same(away, bench.leader())).toBe(true);
  });

  test('is not offered forever when its acknowledgement is lost', () => {
    const { bench, away } = withLaggingFollower();
    const leader = bench.leader();
    away.start();
    bench.until(() => leader.events.some((event) => event.startsWith('snapshot-send')));
    bench.wires.silence(away.id, leader.id);
    bench.until(() => caughtUp(bench, away));
    bench.wires.cut(away.id, leader.id);
    bench.run(100);
    bench.wires.heal();
    const { raft } = leader.replica();
    bench.until(() => raft.matchOf(away.replica().raftId) === raft.lastIndex);
    expect(bench.leader()).toBe(leader);
  });

  test('of several chunks arrives intact during writes', () => {
    const { bench, away } = withLaggingFollower(12, 200_000);
    away.start();
    for (let at = 0; at < 20; at++) {
      bench.run(2);
      bench.write(`meanwhile ${at}`);
    }
    bench.until(() => caughtUp(bench, away));
    expect(same(away, bench.leader())).toBe(true);
  });

  test('is followed by log replication despite ongoing writes and short log retention', () => {
    const { bench, away } = withLaggingFollower(40, 100_000);
    away.diskMs = 20;
    away.start();
    const leader = bench.leader();
    const lag = (): number => leader.replica().applied.index - away.replica().applied.index;
    for (let at = 0; lag() > 30; at++) {
      expect(at).toBeLessThan(1_000);
      leader.propose(`meanwhile ${at} ${'x'.repeat(100)}`);
      bench.run(2);
    }
    expect(count(away, 'snapshot-installed')).toBe(1);
  });

  test('retains the log beyond its limit if the snapshot is larger still', () => {
    const { bench, away } = withLaggingFollower(40, 100_000, {
      logHoldBytes: 500_000,
      snapshotBytesPerSecond: 4e6,
    });
    away.start();
    const leader = bench.leader();
    for (let at = 0; count(away, 'snapshot-installed') === 0; at++) {
      expect(at).toBeLessThan(100);
      leader.propose('x'.repeat(100_000));
      bench.run(50);
    }
    expect(leader.log.bytes(GROUP)).toBeGreaterThan(1_500_000);
    bench.until(() => caughtUp(bench, away));
    expect(count(leader, 'snapshot-send')).toBe(1);
  });

  test.each([
    ['its limit and the four chunks that were sent', { logHoldBytes: 50_000 }, 1e12, 850_000],
    ['the available disk space', {}, hostTuning.diskFullBytes + 300_000, 300_000],
  ])('is abandoned when the retained log exceeds %s', (_, tuning, freeBytes, heldBytes) => {
    const { bench, away } = withLaggingFollower(10, 100_000, { ...tuning, snapshotSilenceMs: 60_000 });
    const leader = bench.leader();
    leader.freeBytes = freeBytes;
    away.start();
    bench.until(() => count(leader, 'snapshot-send') === 1);
    away.pause();
    bench.run(1_000);
    let most = 0;
    for (let at = 0; count(leader, 'snapshot-abandoned') === 0; at++) {
      expect(at).toBeLessThan(200);
      bench.write('x'.repeat(10_000));
      bench.run(20);
      most = Math.max(most, leader.log.bytes(GROUP));
    }
    expect(Math.abs(most - heldBytes)).toBeLessThan(30_000);
    away.resume();
    bench.until(() => caughtUp(bench, away));
  });

  test('runs ahead of a slow disk by a bounded amount', () => {
    const { bench, away } = withLaggingFollower(48, 250_000, { snapshotAheadBytesMax: 4_000_000 });
    away.start();
    away.state.stall();
    let chunks = 0;
    bench.wires.tap = ({ kind }) => {
      if (kind === FrameKind.snapshotChunk) chunks++;
      return true;
    };
    bench.run(1_000);
    // 15 chunks fit in the byte limit, and one window is in flight.
    expect(chunks).toBe(15 + 4);
    away.state.resume();
    bench.until(() => caughtUp(bench, away));
    expect(count(bench.leader(), 'snapshot-send')).toBe(1);
    expect(same(away, bench.leader())).toBe(true);
  });

  test('of small records is read 1,024 records per turn', () => {
    const { bench, away } = withLaggingFollower(3_000, 1);
    const leader = bench.leader();
    const turns: number[] = [];
    const counts: number[] = [];
    bench.wires.tap = ({ kind, body }) => {
      if (kind !== FrameKind.snapshotChunk) return true;
      turns.push(leader.turns);
      counts.push(countItems(readSnapshotChunk(body).items));
      return true;
    };
    away.start();
    bench.until(() => caughtUp(bench, away));
    expect(counts.slice(0, -1)).toEqual([1_024, 1_024]);
    expect(new Set(turns).size).toBe(3);
  });

  test('respects the rate limit of its sender', () => {
    const { bench, away } = withLaggingFollower(40, 100_000, { snapshotBytesPerSecond: 1e6 });
    away.start();
    const tookMs = bench.until(() => caughtUp(bench, away));
    expect(tookMs).toBeGreaterThan(3_700);
    expect(tookMs).toBeLessThan(4_300);
  });

  test('shares the rate limit with a concurrent snapshot', () => {
    const bench = new Bench(5, { ...SMALL_LOG, snapshotBytesPerSecond: 1e6 }).withLeader();
    const away = bench.followers().slice(0, 2);
    for (const store of away) store.crash();
    for (let at = 0; at < 10; at++) bench.write('x'.repeat(200_000));
    bench.run(100);
    for (const store of away) store.start();
    bench.until(() => away.some((store) => caughtUp(bench, store)));
    expect(bench.until(() => away.every((store) => caughtUp(bench, store)))).toBeLessThan(500);
  });

  test('is installed atomically, whenever the receiver loses power', () => {
    // Measure the duration first, then cut the power at every half millisecond of it.
    const baseline = withLaggingFollower(4, 100_000);
    baseline.away.start();
    const took = baseline.bench.until(() => caughtUp(baseline.bench, baseline.away));
    expect(took).toBeLessThan(500);
    let installed = 0;
    for (let at = 19.75; at < took + 2; at += 0.5) {
      const { bench, away } = withLaggingFollower(4, 100_000);
      away.start();
      bench.run(at);
      const keepAll = Math.floor(at * 2) % 2 === 0;
      away.powerCut((pending) => (keepAll ? pending : 0));
      away.start();
      const lines = away.lines();
      const all = bench.leader().lines();
      expect(lines).toEqual(all.slice(0, lines.length));
      expect([1, all.length]).toContain(lines.length);
      if (lines.length > 1) installed++;
      bench.until(() => caughtUp(bench, away), 5_000);
      expect(away.lines().length).toBe(all.length);
    }
    expect(installed).toBeGreaterThan(0);
  });

  test('keeps the old state until the log refers to the new one', () => {
    const { bench, away } = withLaggingFollower();
    away.start();
    bench.until(() => count(away, 'snapshot-receive') > 0);
    // The state store keeps committing, so a premature delete would be permanent.
    away.log.stall();
    bench.run(1_000);
    expect(away.log.pendingCommits).toBeGreaterThan(0);
    away.powerCut();
    away.log.resume();
    away.start();
    expect(away.replica().broken).toBeUndefined();
    expect(away.lines()).toEqual(['first']);
    bench.until(() => caughtUp(bench, away));
    expect(same(away, bench.leader())).toBe(true);
  });

  test('stays intact when staged during the cleanup of an earlier snapshot', () => {
    const { bench, away } = withLaggingFollower(8, 150_000);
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
    bench.run(1);
    away.start();
    bench.until(() => caughtUp(bench, away));
    bench.run(2_000);
    away.crash();
    away.start();
    bench.settle();
    expect(same(away, bench.leader())).toBe(true);
  });

  test('is restarted when its offer, acknowledgement or chunks are lost', () => {
    for (const kind of [FrameKind.snapshotOffer, FrameKind.snapshotAck, FrameKind.snapshotChunk]) {
      const { bench, away } = withLaggingFollower(8, 150_000);
      let lost = 0;
      bench.wires.tap = (frame) => frame.kind !== kind || ++lost > 3;
      away.start();
      bench.until(() => caughtUp(bench, away), 20_000);
      expect(lost).toBeGreaterThan(3);
      expect(same(away, bench.leader())).toBe(true);
    }
  });

  test('with a flipped bit is refused and sent again', () => {
    const { bench, away } = withLaggingFollower();
    let flips = 1;
    bench.wires.tap = (frame) => {
      if (frame.kind === FrameKind.snapshotChunk && flips-- > 0) {
        const at = frame.body.length - 1;
        frame.body[at] = (frame.body[at] as number) ^ 1;
      }
      return true;
    };
    away.start();
    bench.until(() => caughtUp(bench, away));
    expect(away.events.some((event) => event.includes('the digest does not match'))).toBe(true);
    expect(same(away, bench.leader())).toBe(true);
  });

  test('whose staged copy is corrupt is refused and sent again', () => {
    const { bench, away } = withLaggingFollower();
    away.start();
    vi.spyOn(away.state, 'get').mockImplementationOnce(() => {
      throw new CorruptionError('injected corruption');
    });
    bench.until(() => caughtUp(bench, away));
    expect(away.events.find((event) => event.startsWith('snapshot-refused'))).toContain(
      'injected corruption',
    );
    expect(same(away, bench.leader())).toBe(true);
  });

  test('is sent by the next leader when the sender crashes', () => {
    const { bench, away } = withLaggingFollower(8, 150_000);
    const old = bench.leader();
    away.start();
    bench.until(() => away.events.some((event) => event.startsWith('snapshot-receive')));
    bench.run(1);
    old.crash();
    bench.until(() => bench.leaderOf() !== undefined);
    bench.until(() => caughtUp(bench, away));
    expect(same(away, bench.leader())).toBe(true);
    old.start();
    bench.settle();
    expect(same(old, bench.leader())).toBe(true);
  });

  test.each([
    ['received', 2, 2],
    ['sent by each of two stores', 9, 4],
  ])('is one of at most two that are %s, and all groups catch up', (_who, snapshotsInMax, limit) => {
    const bench = new Bench(3, { ...SMALL_LOG, snapshotsInMax }).start();
    const gids = [1, 2, 3, 4, 5, 6];
    for (const gid of gids) bench.createGroup(gid);
    bench.until(() => gids.every((gid) => bench.leaderOf(gid) !== undefined));
    for (const gid of gids) bench.write('first', gid);
    const away = bench.store('s3');
    away.crash();
    bench.until(() => gids.every((gid) => bench.leaderOf(gid) !== undefined));
    for (const gid of gids) for (let at = 0; at < 40; at++) bench.write(`${at} ${'y'.repeat(20_000)}`, gid);
    bench.run(100);
    const second = bench.store('s2');
    for (const gid of [2, 4, 6]) {
      const first = bench.leader(gid);
      first.host.transferLeader(first.replica(gid), second.replica(gid).raftId);
      bench.until(() => bench.leaderOf(gid) === second);
    }
    let done = 0;
    let most = 0;
    bench.wires.tap = ({ kind, body }) => {
      if (kind === FrameKind.snapshotAck && readSnapshotAck(body).verdict === SnapshotVerdict.done) done++;
      const begun = count(away, 'snapshot-receive');
      most = Math.max(most, begun - done);
      return true;
    };
    // Slow enough that all six would overlap without the limit.
    away.diskMs = 200;
    away.start();
    const isThere = (gid: number): boolean =>
      away.host.replica(gid)?.applied.index === bench.leaderOf(gid)?.replica(gid).applied.index;
    bench.until(() => gids.every(isThere), 30_000);
    expect(most).toBe(limit);
    for (const gid of gids) expect(same(away, bench.leader(gid), gid)).toBe(true);
  });

  test('is refused on a nearly full disk and accepted once space is available', () => {
    const { bench, away } = withLaggingFollower();
    away.freeBytes = 1_000;
    away.start();
    bench.run(1_000);
    expect(caughtUp(bench, away)).toBe(false);
    away.freeBytes = 1e12;
    bench.until(() => caughtUp(bench, away));
    expect(same(away, bench.leader())).toBe(true);
  });

  test('is aborted when the disk fills and sent again once space is available', () => {
    // More chunks than fit in one window.
    const { bench, away } = withLaggingFollower(150, 10_000);
    bench.wires.tap = ({ kind }) => {
      if (kind === FrameKind.snapshotAck) away.freeBytes = 1_000;
      return true;
    };
    away.start();
    bench.run(1_000);
    expect(away.events.filter((event) => event.includes('the disk is full'))).toHaveLength(1);
    expect(caughtUp(bench, away)).toBe(false);
    bench.wires.tap = () => true;
    away.freeBytes = 1e12;
    bench.until(() => caughtUp(bench, away));
    expect(same(away, bench.leader())).toBe(true);
  });

  test('is offered with backoff to a store with a full disk', () => {
    const { bench, away } = withLaggingFollower();
    away.freeBytes = 1_000;
    let offers = 0;
    bench.wires.tap = ({ kind }) => {
      if (kind === FrameKind.snapshotOffer) offers++;
      return true;
    };
    away.start();
    bench.run(60_000);
    expect(offers).toBeGreaterThan(5);
    expect(offers).toBeLessThan(15);
    away.freeBytes = 1e12;
    bench.until(() => caughtUp(bench, away), 10_100);
  });

  test('compaction never passes the durable index, so a hung state store retains the log', () => {
    const bench = new Bench(3, SMALL_LOG).withLeader();
    const leader = bench.leader();
    bench.settle();
    bench.run(50);
    const durable = leader.replica().durableIndex;
    leader.state.stall();
    for (let at = 0; at < 50; at++) bench.write(`line ${at} ${'x'.repeat(200)}`);
    expect(leader.log.span(GROUP).first).toBeLessThanOrEqual(durable + 1);
    leader.powerCut();
    leader.start();
    expect(bench.settle()).toHaveLength(50);
    expect(leader.lines()).toHaveLength(50);
  });
});
