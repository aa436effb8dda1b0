import { must } from '@flotilla/base';
import { FrameKind, readHeartbeatAcks } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { HostCluster, type HostStore } from './cluster.ts';
import type { Sent } from './fake-links.ts';

const QUIESCE_MS = 5_000;

function quiesced(cluster: HostCluster): readonly boolean[] {
  return cluster.stores.filter((store) => store.isRunning).map((store) => store.replica().quiet.isQuiesced);
}

/** Returns a quiesced group of three whose last entry is applied everywhere. */
function idle(leaseEnabled = false): HostCluster {
  const cluster = new HostCluster(3, { leaseEnabled }).withLeader();
  cluster.write('a');
  cluster.settle();
  cluster.run(QUIESCE_MS + 200);
  expect(quiesced(cluster)).toEqual([true, true, true]);
  return cluster;
}

describe('an idle group', () => {
  test('sends nothing, keeps its leader for hours, and serves the next write immediately', () => {
    const cluster = idle();
    const { frames } = cluster.wires;
    const leader = cluster.leader();
    const { term } = leader.replica().raft;
    cluster.run(3 * 3_600_000);
    expect(cluster.wires.frames).toBe(frames);
    cluster.write('b');
    expect(cluster.settle()).toEqual(['a', 'b']);
    expect([cluster.leader(), leader.replica().raft.term]).toEqual([leader, term]);
    cluster.run(QUIESCE_MS / 2);
    expect(quiesced(cluster)).toEqual([false, false, false]);
  });

  test('is returned by a watch once, and then only while it is awake', () => {
    const cluster = idle();
    const watches = cluster.stores.map(({ host }) => host.watch());
    const shown = (): number[] => watches.map((watch) => watch().length);
    expect(shown()).toEqual([1, 1, 1]);
    expect(shown()).toEqual([0, 0, 0]);
    cluster.write('b');
    cluster.settle();
    expect(shown()).toEqual([1, 1, 1]);
    expect(shown()).toEqual([1, 1, 1]);
  });

  test('is returned by each watch if it woke and quiesced again between two polls', () => {
    const cluster = idle();
    const { host } = cluster.leader();
    const watches = [host.watch(), host.watch()];
    const shown = (): number[] => watches.map((watch) => watch().length);
    shown();
    cluster.write('b');
    cluster.settle();
    cluster.run(QUIESCE_MS + 200);
    expect(quiesced(cluster)).toEqual([true, true, true]);
    expect(shown()).toEqual([1, 1]);
    expect(shown()).toEqual([0, 0]);
  });

  test('is returned only once if it quiesced and woke again', () => {
    const cluster = idle();
    const watch = cluster.leader().host.watch();
    cluster.write('b');
    cluster.settle();
    expect(watch()).toHaveLength(1);
  });

  test('is not returned after its removal', () => {
    const leader = idle().leader();
    const watch = leader.host.watch();
    leader.host.destroy(leader.replica().group, () => {});
    expect(watch()).toEqual([]);
  });

  test('has no lease: its next read is confirmed by a quorum, and the one after that is not', () => {
    const cluster = idle(true);
    const leader = cluster.leader();
    const before = leader.host.stats();
    const read = (): void => {
      const look = leader.look();
      cluster.until(() => look.isDone);
      expect(look.value).toBe('a');
    };
    read();
    expect(leader.host.stats().indexReads).toBe(before.indexReads + 1);
    cluster.run(200);
    read();
    expect(leader.host.stats().leaseReads).toBe(before.leaseReads + 1);
  });

  test('keeps sending heartbeats while a member is down or behind', () => {
    const cluster = new HostCluster().withLeader();
    cluster.write('a');
    cluster.settle();
    const [away] = cluster.followers();
    away?.crash();
    cluster.run(4 * QUIESCE_MS);
    expect(quiesced(cluster)).toEqual([false, false]);
    away?.start();
    cluster.run(2 * QUIESCE_MS);
    expect(quiesced(cluster)).toEqual([true, true, true]);
  });

  test('quiesces after a member catches up from a snapshot', () => {
    const cluster = new HostCluster(3, { logKeepBytes: 2_000 }).withLeader();
    const away = cluster.followers()[0] as HostStore;
    away.crash();
    for (let at = 0; at < 60; at++) cluster.write(`line ${at} ${'x'.repeat(100)}`);
    cluster.run(100);
    away.start();
    cluster.settle();
    expect(away.events.some((event) => event.startsWith('snapshot-installed'))).toBe(true);
    cluster.run(2 * QUIESCE_MS);
    expect(quiesced(cluster)).toEqual([true, true, true]);
  });

  test('fails over as fast as an active group when its leader crashes', () => {
    const cluster = idle();
    const leader = cluster.leader();
    leader.crash();
    expect(cluster.until(() => cluster.leaderOf() !== undefined)).toBeLessThan(250);
    cluster.write('b');
    leader.start();
    cluster.run(100);
    expect(cluster.settle()).toEqual(['a', 'b']);
  });

  test('wakes when a link breaks, and keeps its leader', () => {
    const cluster = idle();
    const leader = cluster.leader();
    const { term } = leader.replica().raft;
    const [follower] = cluster.followers();
    cluster.wires.cut(leader.id, follower?.id ?? '');
    cluster.run(100);
    cluster.wires.heal();
    cluster.run(2_000);
    expect([cluster.leader(), leader.replica().raft.term]).toEqual([leader, term]);
    cluster.run(2 * QUIESCE_MS);
    expect(quiesced(cluster)).toEqual([true, true, true]);
  });

  test('replaces a corrupt leader without a client request or a disconnect', () => {
    const cluster = idle();
    const sick = cluster.leader();
    sick.state.corrupt(sick.journal().keyOf(sick.replica().applied.index));
    sick.host.attempt(sick.replica(), () => void sick.journal().last);
    expect(sick.replica().broken).toMatch(/checksum/);
    expect(cluster.until(() => cluster.leaderOf() !== undefined)).toBeLessThan(5_000);
    cluster.write('b');
  });

  test('replaces a hung leader once the followers receive a request', () => {
    const cluster = idle();
    const hung = cluster.leader();
    const others = cluster.followers();
    hung.pause();
    // The hang goes undetected, which is harmless while there are no requests.
    cluster.run(60_000);
    expect(others.map((store) => store.replica().quiet.isQuiesced)).toEqual([true, true]);
    for (const store of others) expect(store.propose('b').outcome).toBe('not-leader');
    expect(cluster.until(() => others.some((store) => store.replica().isServing))).toBeLessThan(5_000);
    hung.resume();
    cluster.run(200);
    cluster.write('c');
    expect(cluster.settle()).toEqual(['a', 'c']);
  });

  test('replaces a leader that lost power, without a client request', () => {
    const cluster = idle();
    const gone = cluster.leader();
    const others = cluster.followers();
    gone.pause();
    // The connections stay open, but pings get no response.
    cluster.wires.unanswered.set(gone.id, 2_600);
    expect(cluster.until(() => others.some((store) => store.replica().isServing))).toBeLessThan(5_000);
  });

  test('is woken by a follower read', () => {
    const cluster = idle();
    const [follower] = cluster.followers();
    const look = follower?.look();
    expect(cluster.until(() => look?.isDone === true)).toBeLessThan(10);
    expect(look?.value).toBe('a');
    cluster.run(2 * QUIESCE_MS);
    const stale = (): number => follower?.replica().stalenessMs(cluster.time.monoMs()) ?? 0;
    expect(stale()).toBeGreaterThan(1_000);
    follower?.host.wake(follower.replica());
    // Without a lease, a follower knows its staleness to within five heartbeats.
    cluster.run(250);
    expect(stale()).toBeLessThan(250);
  });

  test('stays awake until the follower can bound its staleness, which takes longer without a lease', () => {
    const cluster = new HostCluster().withLeader();
    cluster.run(20_000);
    const follower = must(cluster.followers()[0], 'a follower');
    expect(follower.replica().quiet.isQuiesced).toBe(true);
    follower.host.wake(follower.replica());
    cluster.run(400);
    expect(follower.host.stalenessMs(follower.replica())).toBeLessThan(270);
  });
});

test('an acknowledgement from before the last entry does not count for a later quiesce offer', () => {
  const cluster = new HostCluster().withLeader();
  cluster.write('a');
  cluster.settle();
  const leader = cluster.leader();
  const answers: Sent[] = [];
  cluster.wires.tap = (frame) => {
    if (frame.kind === FrameKind.beatAck && readHeartbeatAcks(frame.body)[0]?.quiescedAt !== 0)
      answers.push(frame);
    return true;
  };
  cluster.run(QUIESCE_MS + 200);
  cluster.write('b');
  cluster.settle();
  cluster.run(QUIESCE_MS - 100);
  // From now on, the leader receives only this follower's response for the previous entry.
  const [silent] = cluster.followers();
  cluster.wires.silence(silent?.id ?? '', leader.id);
  cluster.run(200);
  const late = answers.find((frame) => frame.from === silent?.id);
  if (late !== undefined) cluster.wires.replay(late);
  cluster.run(100);
  expect(late).toBeDefined();
  expect(leader.replica().quiet.isQuiesced).toBe(false);
});
