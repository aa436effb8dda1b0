import { must, Prng } from '@flotilla/base';
import { FrameKind } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { Bench, type BenchStore } from './bench.ts';
import type { JournalRead, Line } from './journal.ts';

const NEVER_QUIESCE = { quiesceMs: 1e9 };
const SEEDS = [1, 2, 3];

function suspicions({ stores }: Bench): number {
  return stores.reduce((sum, { host }) => sum + must(host.figures().suspicions, 'a count'), 0);
}

function stall(bench: Bench, stores: readonly BenchStore[], ms: number): void {
  for (const store of stores) store.pause();
  bench.run(ms);
  for (const store of stores) store.resume();
}

/** Freezes the leader until another one serves, and returns how long that took. */
function failoverMs(bench: Bench): number {
  const frozen = bench.leader();
  frozen.pause();
  return bench.until(() => bench.leaderOf() !== frozen);
}

/** Returns a group whose stores tick at different times and have measured their links. */
function activeGroup(count = 3, seed = 1, roundTripMs = 1): Bench {
  const bench = new Bench(count, NEVER_QUIESCE, seed).withLeader();
  const random = new Prng(seed);
  for (const store of bench.stores) stall(bench, [store], 50 + random.below(50));
  bench.wires.delayMs = roundTripMs / 2;
  bench.run(5_000 + random.below(50));
  return bench;
}

describe('a frozen leader', () => {
  test.each([1, 80, 200])('is replaced within 520 ms and five round trips of %i ms', (roundTripMs) => {
    for (const seed of SEEDS) {
      for (const count of [3, 5])
        expect(failoverMs(activeGroup(count, seed, roundTripMs))).toBeLessThan(520 + 5 * roundTripMs);
    }
  });

  test.each([0, 1])('is replaced promptly if follower %i has the longer log and suspects it first', (at) => {
    const bench = activeGroup();
    const ahead = must(bench.followers()[at], 'a follower');
    bench.wires.tap = ({ from, to, kind }) => [from, to].includes(ahead.id) || kind !== FrameKind.raft;
    bench.write('a');
    bench.wires.silence(bench.leader().id, ahead.id);
    bench.run(100);
    bench.wires.tap = () => true;
    expect(failoverMs(bench)).toBeLessThan(520);
    expect(bench.leader()).toBe(ahead);
  });

  test('loses its quiesced groups together with an active one', () => {
    const bench = new Bench().withLeader();
    bench.createGroup(2);
    bench.run(6_000);
    const frozen = bench.leader(2);
    expect([bench.leader(), frozen.replica(2).quiet.isQuiesced]).toEqual([frozen, true]);
    bench.write('a');
    frozen.pause();
    expect(bench.until(() => bench.leaderOf(2) !== frozen)).toBeLessThan(520);
  });
});

describe('no store is suspected', () => {
  test('when the observers themselves stall', () => {
    const bench = activeGroup();
    stall(bench, bench.followers(), 900);
    bench.run(1_000);
    stall(bench, bench.stores, 10_000);
    bench.run(1_000);
    expect(suspicions(bench)).toBe(0);
  });

  test('that stops sending heartbeats but answers pings', () => {
    const bench = activeGroup();
    bench.wires.tap = ({ kind }) => kind !== FrameKind.beat;
    bench.run(900);
    expect(suspicions(bench)).toBe(0);
  });

  test('whose stalls grow gradually, and detection is fast again after they end', () => {
    const bench = activeGroup();
    for (const ms of [300, 450, 600, 800]) {
      stall(bench, [bench.leader()], ms);
      bench.run(3_000);
    }
    expect(suspicions(bench)).toBe(0);
    bench.run(90_000);
    expect(failoverMs(bench)).toBeLessThan(520);
  });
});

test.each([
  ['an active', NEVER_QUIESCE],
  ['a quiesced', {}],
])('false suspicions by one follower cause no election in %s group', (_, tuning) => {
  for (const at of [0, 1]) {
    const bench = new Bench(3, tuning);
    let mistaken: BenchStore | undefined;
    for (const store of bench.stores)
      store.hooks = { rare: { take: (point) => point === 'peer-suspected' && store === mistaken } };
    bench.withLeader().run(6_000);
    const leader = bench.leader();
    const { term } = leader.replica().raft;
    expect(leader.replica().quiet.isQuiesced).toBe(tuning !== NEVER_QUIESCE);
    mistaken = bench.followers()[at];
    bench.run(3_000);
    expect(suspicions(bench)).toBeGreaterThan(10);
    expect([bench.leader().id, leader.replica().raft.term]).toEqual([leader.id, term]);
  }
});

describe('on a distant link', () => {
  test('4,000 appends per second each take one round trip', () => {
    const bench = activeGroup(3, 1, 200);
    for (let at = 0; at < 700; at++) {
      bench.leader().propose(`${at}`);
      bench.run(0.25);
    }
    const last = bench.leader().propose('last');
    expect(bench.until(() => last.fate === 'applied')).toBeLessThan(205);
  });

  test('a group elects and keeps a leader although a round trip exceeds the configured election timeout', () => {
    const bench = activeGroup(3, 1, 2_200);
    bench.until(() => bench.leaderOf() !== undefined, 60_000);
    bench.leader().crash();
    bench.until(() => bench.leaderOf() !== undefined, 60_000);
    const { term } = bench.leader().replica().raft;
    bench.run(30_000);
    expect(bench.leader().replica().raft.term).toBe(term);
  });

  test('an idle group quiesces', () => {
    const bench = new Bench().withLeader();
    bench.wires.delayMs = 100;
    bench.run(10_000);
    expect(bench.leader().replica().quiet.isQuiesced).toBe(true);
  });
});

test.each([0.5, 1])(
  'no read is stale with random round trips and false suspicions at a rate of %f',
  (rate) => {
    const random = new Prng(7);
    const bench = new Bench();
    const { stores, wires } = bench;
    const rare = { take: (point: string) => point === 'peer-suspected' && random.chance(rate) };
    for (const store of stores) store.hooks = { rare };
    wires.measureRoundTrip = () => (random.chance(0.5) ? 0 : random.below(60_000));
    bench.withLeader();
    const writes: Line[] = [];
    const reads: { readonly read: JournalRead; readonly acknowledged: number }[] = [];
    for (let round = 0; round < 15; round++) {
      bench.run(300 + random.below(50));
      // The leader is cut off unawares, and serves reads for as long as its lease lasts.
      const isolated = bench.leaderOf()?.id;
      wires.tap = ({ from, to }) => from !== isolated && to !== isolated;
      for (let step = 0; step < 60; step++) {
        const acknowledged = writes.findLastIndex(({ fate }) => fate === 'applied');
        for (const store of stores.filter((each) => each.replica().isLeader)) {
          reads.push({ read: store.look(), acknowledged });
          writes.push(store.propose(`${writes.length}`));
        }
        bench.run(5);
      }
      wires.tap = () => true;
    }
    const served = reads.filter(({ read }) => read.value !== undefined);
    expect(served.filter(({ read, acknowledged }) => Number(read.value) < acknowledged)).toEqual([]);
    // No partition lasted long enough for a correct detector to cause these elections.
    expect(bench.leader().replica().raft.term).toBeGreaterThan(5);
    expect(stores.reduce((sum, { host }) => sum + host.figures().leaseReads, 0)).toBeGreaterThan(200);
  },
);
