import { describe, expect, test } from 'vitest';
import { Bench, type BenchStore } from './bench.ts';

const REPLAY_BYTES = 10_000;
const SYNC_MS = 3_000;
const WRITE_MS = 50;
const LINE = 'x'.repeat(1_000);

function withSmallReplayBudget(): Bench {
  return new Bench(3, { replayBytesMax: REPLAY_BYTES }).withLeader();
}

/**
 * Limits state throughput, by default to a sixth of what {@link load} writes. Returns a function that removes
 * the limit.
 */
function slowDown({ time }: Bench, { state }: BenchStore, syncMs = SYNC_MS): () => void {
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
function load(bench: Bench, ms: number): number {
  let applied = 0;
  for (let at = 0; at < ms; at += WRITE_MS) {
    const line = bench.leaderOf()?.propose(LINE);
    bench.run(WRITE_MS);
    if (line?.fate === 'applied') applied++;
  }
  return (applied * WRITE_MS) / ms;
}

describe('a store whose state is slower than its writers', () => {
  test('transfers leadership to a fast store, which serves all writes', () => {
    const bench = withSmallReplayBudget();
    const slow = bench.leader();
    slowDown(bench, slow);
    expect(load(bench, 20_000)).toBeLessThan(0.2);
    expect(bench.leader()).toBe(slow);
    load(bench, 10_000);
    expect(load(bench, 10_000)).toBe(1);
    expect(bench.stores.filter(({ host }) => host.figures().isStateSlow)).toEqual([slow]);
    expect(slow.events.filter((event) => event.startsWith('slow-state'))).toHaveLength(1);
  });

  test('keeps leadership while the other stores are equally slow', () => {
    const bench = withSmallReplayBudget();
    const leader = bench.leader();
    const { term } = leader.replica().raft;
    for (const store of bench.followers()) slowDown(bench, store);
    load(bench, 10_000);
    slowDown(bench, leader);
    load(bench, 60_000);
    expect(leader.replica().raft.term).toBe(term);
    expect(leader.replica().transfer.backoffs.size).toBe(0);
  });

  test('does not transfer to a replica that is about to be removed', () => {
    const bench = withSmallReplayBudget();
    const slow = bench.leader();
    const [leaving, away] = bench.followers() as [BenchStore, BenchStore];
    away.crash();
    slow.host.placement.avoid(new Set(), new Map([[1, leaving.replica().raftId]]));
    slowDown(bench, slow);
    load(bench, 30_000);
    expect([slow.host.figures().isStateSlow, leaving.leaderships]).toEqual([true, []]);
  });

  test('transfers even to an avoided store when its state hangs', () => {
    const bench = new Bench().withLeader();
    const sick = bench.leader();
    sick.host.placement.avoid(new Set(bench.followers().map(({ id }) => id)), new Map());
    sick.state.stall();
    load(bench, 21_000);
    expect(bench.leader()).not.toBe(sick);
  });

  test('receives no leadership until it has kept up for the same period', () => {
    const bench = withSmallReplayBudget();
    const [leader, slow] = [bench.leader(), bench.followers()[0] as BenchStore];
    const speedUp = slowDown(bench, slow);
    load(bench, 25_000);
    speedUp();
    bench.settle();
    bench.run(15_000);
    expect(leader.host.placement.transferTo(leader.replica(), slow.id)).toBe(false);
    bench.run(6_000);
    expect(leader.host.placement.transferTo(leader.replica(), slow.id)).toBe(true);
    bench.until(() => bench.leaderOf() === slow);
  });

  test('does not keep a group waiting for its backlog when it wins an election', () => {
    const bench = withSmallReplayBudget();
    const [slow, quick] = bench.followers() as [BenchStore, BenchStore];
    slowDown(bench, slow);
    // Too short for the store to count as slow, but the backlog takes 25 s to apply.
    load(bench, 5_000);
    bench.leader().crash();
    expect(bench.until(() => bench.leaderOf() !== undefined, 60_000)).toBeLessThan(500);
    expect([slow.leaderships, bench.leader().id]).toEqual([['1.1 true', '1.1 false'], quick.id]);
  });

  test('keeps rejecting writes while it has a backlog of large entries', () => {
    const bench = withSmallReplayBudget();
    const leader = bench.leader();
    slowDown(bench, leader);
    // Each entry exceeds the Raft core's apply batch size.
    for (let at = 0; at < 4; at++) leader.propose('x'.repeat(300_000));
    bench.run(SYNC_MS + 200);
    expect(leader.propose('a')).toMatchObject({ fate: 'overloaded' });
  });
});

test('intermittent state backpressure does not transfer leadership', () => {
  const bench = withSmallReplayBudget();
  const leader = bench.leader();
  for (let round = 0; round < 12; round++) {
    leader.state.stall();
    load(bench, 3_000);
    leader.state.resume();
    load(bench, 3_000);
  }
  expect(leader.leaderships).toHaveLength(1);
});

test('a permanent backlog rejects no writes if no entry waits for a second', () => {
  const bench = withSmallReplayBudget();
  const leader = bench.leader();
  slowDown(bench, leader, 200);
  const lines = Array.from({ length: 25 }, () => leader.propose(LINE));
  for (let ms = 0; ms < 3_000; ms += 10) {
    bench.run(10);
    const open = lines.filter(({ fate }) => fate === 'open').length;
    for (let at = open; at < 25; at++) lines.push(leader.propose(LINE));
  }
  expect(new Set(lines.map(({ fate }) => fate))).toEqual(new Set(['applied', 'open']));
});
