import { must } from '@flotilla/base';
import { FrameKind, readHeartbeatAcks } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { Bench, type BenchStore } from './bench.ts';
import type { Sent } from './fake-links.ts';

const QUIESCE_MS = 5_000;

function quiesced(bench: Bench): readonly boolean[] {
  return bench.stores.filter((store) => store.isRunning).map((store) => store.replica().quiet.isQuiesced);
}

/** Returns a quiesced group of three whose last entry is applied everywhere. */
function idle(): Bench {
  const bench = new Bench().withLeader();
  bench.write('a');
  bench.settle();
  bench.run(QUIESCE_MS + 200);
  expect(quiesced(bench)).toEqual([true, true, true]);
  return bench;
}

describe('an idle group', () => {
  test('sends nothing, keeps its leader for hours, and serves the next write immediately', () => {
    const bench = idle();
    const { frames } = bench.wires;
    const leader = bench.leader();
    const { term } = leader.replica().raft;
    bench.run(3 * 3_600_000);
    expect(bench.wires.frames).toBe(frames);
    bench.write('b');
    expect(bench.settle()).toEqual(['a', 'b']);
    expect([bench.leader(), leader.replica().raft.term]).toEqual([leader, term]);
    bench.run(QUIESCE_MS / 2);
    expect(quiesced(bench)).toEqual([false, false, false]);
  });

  test('is returned by a watch once, and then only while it is awake', () => {
    const bench = idle();
    const watches = bench.stores.map(({ host }) => host.watch());
    const shown = (): number[] => watches.map((watch) => watch().length);
    expect(shown()).toEqual([1, 1, 1]);
    expect(shown()).toEqual([0, 0, 0]);
    bench.write('b');
    bench.settle();
    expect(shown()).toEqual([1, 1, 1]);
    expect(shown()).toEqual([1, 1, 1]);
  });

  test('is returned by each watch if it woke and quiesced again between two polls', () => {
    const bench = idle();
    const { host } = bench.leader();
    const watches = [host.watch(), host.watch()];
    const shown = (): number[] => watches.map((watch) => watch().length);
    shown();
    bench.write('b');
    bench.settle();
    bench.run(QUIESCE_MS + 200);
    expect(quiesced(bench)).toEqual([true, true, true]);
    expect(shown()).toEqual([1, 1]);
    expect(shown()).toEqual([0, 0]);
  });

  test('is returned only once if it quiesced and woke again', () => {
    const bench = idle();
    const watch = bench.leader().host.watch();
    bench.write('b');
    bench.settle();
    expect(watch()).toHaveLength(1);
  });

  test('is not returned after its removal', () => {
    const leader = idle().leader();
    const watch = leader.host.watch();
    leader.host.destroy(leader.replica().group, () => {});
    expect(watch()).toEqual([]);
  });

  test('has no lease: its next read is confirmed by a quorum, and the one after that is not', () => {
    const bench = idle();
    const leader = bench.leader();
    const before = leader.host.figures();
    const read = (): void => {
      const look = leader.look();
      bench.until(() => look.isDone);
      expect(look.value).toBe('a');
    };
    read();
    expect(leader.host.figures().indexReads).toBe(before.indexReads + 1);
    bench.run(200);
    read();
    expect(leader.host.figures().leaseReads).toBe(before.leaseReads + 1);
  });

  test('keeps sending heartbeats while a member is down or behind', () => {
    const bench = new Bench().withLeader();
    bench.write('a');
    bench.settle();
    const [away] = bench.followers();
    away?.crash();
    bench.run(4 * QUIESCE_MS);
    expect(quiesced(bench)).toEqual([false, false]);
    away?.start();
    bench.run(2 * QUIESCE_MS);
    expect(quiesced(bench)).toEqual([true, true, true]);
  });

  test('quiesces after a member catches up from a snapshot', () => {
    const bench = new Bench(3, { logKeepBytes: 2_000 }).withLeader();
    const away = bench.followers()[0] as BenchStore;
    away.crash();
    for (let at = 0; at < 60; at++) bench.write(`line ${at} ${'x'.repeat(100)}`);
    bench.run(100);
    away.start();
    bench.settle();
    expect(away.events.some((event) => event.startsWith('snapshot-installed'))).toBe(true);
    bench.run(2 * QUIESCE_MS);
    expect(quiesced(bench)).toEqual([true, true, true]);
  });

  test('fails over as fast as an active group when its leader crashes', () => {
    const bench = idle();
    const leader = bench.leader();
    leader.crash();
    expect(bench.until(() => bench.leaderOf() !== undefined)).toBeLessThan(250);
    bench.write('b');
    leader.start();
    bench.run(100);
    expect(bench.settle()).toEqual(['a', 'b']);
  });

  test('wakes when a link breaks, and keeps its leader', () => {
    const bench = idle();
    const leader = bench.leader();
    const { term } = leader.replica().raft;
    const [follower] = bench.followers();
    bench.wires.cut(leader.id, follower?.id ?? '');
    bench.run(100);
    bench.wires.heal();
    bench.run(2_000);
    expect([bench.leader(), leader.replica().raft.term]).toEqual([leader, term]);
    bench.run(2 * QUIESCE_MS);
    expect(quiesced(bench)).toEqual([true, true, true]);
  });

  test('replaces a corrupt leader without a client request or a disconnect', () => {
    const bench = idle();
    const sick = bench.leader();
    sick.state.corrupt(sick.journal().keyOf(sick.replica().applied.index));
    sick.host.attempt(sick.replica(), () => void sick.journal().last);
    expect(sick.replica().broken).toMatch(/checksum/);
    expect(bench.until(() => bench.leaderOf() !== undefined)).toBeLessThan(5_000);
    bench.write('b');
  });

  test('replaces a hung leader once the followers receive a request', () => {
    const bench = idle();
    const hung = bench.leader();
    const others = bench.followers();
    hung.pause();
    // The hang goes undetected, which is harmless while there are no requests.
    bench.run(60_000);
    expect(others.map((store) => store.replica().quiet.isQuiesced)).toEqual([true, true]);
    for (const store of others) expect(store.propose('b').fate).toBe('not-leader');
    expect(bench.until(() => others.some((store) => store.replica().isServing))).toBeLessThan(5_000);
    hung.resume();
    bench.run(200);
    bench.write('c');
    expect(bench.settle()).toEqual(['a', 'c']);
  });

  test('replaces a leader that lost power, without a client request', () => {
    const bench = idle();
    const gone = bench.leader();
    const others = bench.followers();
    gone.pause();
    // The connections stay open, but pings get no response.
    bench.wires.unanswered.set(gone.id, 2_600);
    expect(bench.until(() => others.some((store) => store.replica().isServing))).toBeLessThan(5_000);
  });

  test('is woken by a follower read', () => {
    const bench = idle();
    const [follower] = bench.followers();
    const look = follower?.look();
    expect(bench.until(() => look?.isDone === true)).toBeLessThan(10);
    expect(look?.value).toBe('a');
    bench.run(2 * QUIESCE_MS);
    const stale = (): number => follower?.replica().stalenessMs(bench.time.monoMs()) ?? 0;
    expect(stale()).toBeGreaterThan(1_000);
    follower?.host.rouse(follower.replica());
    bench.run(100);
    expect(stale()).toBeLessThan(100);
  });

  test('stays awake until the follower can bound its staleness, which takes longer without a lease', () => {
    const bench = new Bench(3, { leaseEnabled: false }).withLeader();
    bench.run(20_000);
    const follower = must(bench.followers()[0], 'a follower');
    expect(follower.replica().quiet.isQuiesced).toBe(true);
    follower.host.rouse(follower.replica());
    bench.run(400);
    expect(follower.host.stalenessMs(follower.replica())).toBeLessThan(270);
  });
});

test('an acknowledgement from before the last entry does not count for a later quiesce offer', () => {
  const bench = new Bench().withLeader();
  bench.write('a');
  bench.settle();
  const leader = bench.leader();
  const answers: Sent[] = [];
  bench.wires.tap = (frame) => {
    if (frame.kind === FrameKind.beatAck && readHeartbeatAcks(frame.body)[0]?.quiescedAt !== 0)
      answers.push(frame);
    return true;
  };
  bench.run(QUIESCE_MS + 200);
  bench.write('b');
  bench.settle();
  bench.run(QUIESCE_MS - 100);
  // From now on, the leader receives only this follower's response for the previous entry.
  const [silent] = bench.followers();
  bench.wires.silence(silent?.id ?? '', leader.id);
  bench.run(200);
  const late = answers.find((frame) => frame.from === silent?.id);
  if (late !== undefined) bench.wires.replay(late);
  bench.run(100);
  expect(late).toBeDefined();
  expect(leader.replica().quiet.isQuiesced).toBe(false);
});
