import { must, Prng } from '@flotilla/base';
import { FrameKind } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { HostCluster, type HostStore } from './cluster.ts';
import type { JournalRead, Line } from './journal.ts';

const NEVER_QUIESCE = { quiesceMs: 1e9 };
const SEEDS = [1, 2, 3];

function suspicions({ stores }: HostCluster): number {
  return stores.reduce((sum, { host }) => sum + must(host.stats().suspicions, 'a count'), 0);
}

function stall(cluster: HostCluster, stores: readonly HostStore[], ms: number): void {
  for (const store of stores) store.pause();
  cluster.run(ms);
  for (const store of stores) store.resume();
}

/** Freezes the leader until another one serves, and returns how long that took. */
function failoverMs(cluster: HostCluster): number {
  const frozen = cluster.leader();
  frozen.pause();
  return cluster.until(() => cluster.leaderOf() !== frozen);
}

/** Returns a group whose stores tick at different times and have measured their links. */
function activeGroup(count = 3, seed = 1, roundTripMs = 1): HostCluster {
  const cluster = new HostCluster(count, NEVER_QUIESCE, seed).withLeader();
  const random = new Prng(seed);
  for (const store of cluster.stores) stall(cluster, [store], 50 + random.below(50));
  cluster.wires.delayMs = roundTripMs / 2;
  cluster.run(5_000 + random.below(50));
  return cluster;
}

describe('a frozen leader', () => {
  test.each([1, 80, 200])('is replaced within 520 ms and five round trips of %i ms', (roundTripMs) => {
    for (const seed of SEEDS) {
      for (const count of [3, 5])
        expect(failoverMs(activeGroup(count, seed, roundTripMs))).toBeLessThan(520 + 5 * roundTripMs);
    }
  });

  test.each([0, 1])('is replaced promptly if follower %i has the longer log and suspects it first', (at) => {
    const cluster = activeGroup();
    const ahead = must(cluster.followers()[at], 'a follower');
    cluster.wires.tap = ({ from, to, kind }) => [from, to].includes(ahead.id) || kind !== FrameKind.raft;
    cluster.write('a');
    cluster.wires.silence(cluster.leader().id, ahead.id);
    cluster.run(100);
    cluster.wires.tap = () => true;
    expect(failoverMs(cluster)).toBeLessThan(520);
    expect(cluster.leader()).toBe(ahead);
  });

  test('loses its quiesced groups together with an active one', () => {
    const cluster = new HostCluster().withLeader();
    cluster.createGroup(2);
    cluster.run(6_000);
    const frozen = cluster.leader(2);
    expect([cluster.leader(), frozen.replica(2).quiet.isQuiesced]).toEqual([frozen, true]);
    cluster.write('a');
    frozen.pause();
    expect(cluster.until(() => cluster.leaderOf(2) !== frozen)).toBeLessThan(520);
  });
});

describe('no store is suspected', () => {
  test('when the observers themselves stall', () => {
    const cluster = activeGroup();
    stall(cluster, cluster.followers(), 900);
    cluster.run(1_000);
    stall(cluster, cluster.stores, 10_000);
    cluster.run(1_000);
    expect(suspicions(cluster)).toBe(0);
  });

  test('that stops sending heartbeats but answers pings', () => {
    const cluster = activeGroup();
    cluster.wires.tap = ({ kind }) => kind !== FrameKind.beat;
    cluster.run(900);
    expect(suspicions(cluster)).toBe(0);
  });

  test('whose stalls grow gradually, and detection is fast again after they end', () => {
    const cluster = activeGroup();
    for (const ms of [300, 450, 600, 800]) {
      stall(cluster, [cluster.leader()], ms);
      cluster.run(3_000);
    }
    expect(suspicions(cluster)).toBe(0);
    cluster.run(90_000);
    expect(failoverMs(cluster)).toBeLessThan(520);
  });
});

test.each([
  ['an active', NEVER_QUIESCE],
  ['a quiesced', {}],
])('false suspicions by one follower cause no election in %s group', (_, tuning) => {
  for (const at of [0, 1]) {
    const cluster = new HostCluster(3, tuning);
    let mistaken: HostStore | undefined;
    for (const store of cluster.stores)
      store.hooks = { failpoints: { take: (point) => point === 'peer-suspected' && store === mistaken } };
    cluster.withLeader().run(6_000);
    const leader = cluster.leader();
    const { term } = leader.replica().raft;
    expect(leader.replica().quiet.isQuiesced).toBe(tuning !== NEVER_QUIESCE);
    mistaken = cluster.followers()[at];
    cluster.run(3_000);
    expect(suspicions(cluster)).toBeGreaterThan(10);
    expect([cluster.leader().id, leader.replica().raft.term]).toEqual([leader.id, term]);
  }
});

describe('on a distant link', () => {
  test('4,000 appends per second each take one round trip', () => {
    const cluster = activeGroup(3, 1, 200);
    for (let at = 0; at < 700; at++) {
      cluster.leader().propose(`${at}`);
      cluster.run(0.25);
    }
    const last = cluster.leader().propose('last');
    expect(cluster.until(() => last.outcome === 'applied')).toBeLessThan(205);
  });

  test('a group elects and keeps a leader although a round trip exceeds the configured election timeout', () => {
    const cluster = activeGroup(3, 1, 2_200);
    cluster.until(() => cluster.leaderOf() !== undefined, 60_000);
    cluster.leader().crash();
    cluster.until(() => cluster.leaderOf() !== undefined, 60_000);
    const { term } = cluster.leader().replica().raft;
    cluster.run(30_000);
    expect(cluster.leader().replica().raft.term).toBe(term);
  });

  test('an idle group quiesces', () => {
    const cluster = new HostCluster().withLeader();
    cluster.wires.delayMs = 100;
    cluster.run(10_000);
    expect(cluster.leader().replica().quiet.isQuiesced).toBe(true);
  });
});

test.each([0.5, 1])(
  'no read is stale with random round trips and false suspicions at a rate of %f',
  (rate) => {
    const random = new Prng(7);
    const cluster = new HostCluster(3, { leaseEnabled: true });
    const { stores, wires } = cluster;
    const failpoints = { take: (point: string) => point === 'peer-suspected' && random.chance(rate) };
    for (const store of stores) store.hooks = { failpoints };
    wires.measureRoundTrip = () => (random.chance(0.5) ? 0 : random.below(60_000));
    cluster.withLeader();
    const writes: Line[] = [];
    const reads: { readonly read: JournalRead; readonly acknowledged: number }[] = [];
    for (let round = 0; round < 15; round++) {
      cluster.run(300 + random.below(50));
      // The leader is cut off unawares, and serves reads for as long as its lease lasts.
      const isolated = cluster.leaderOf()?.id;
      wires.tap = ({ from, to }) => from !== isolated && to !== isolated;
      for (let step = 0; step < 60; step++) {
        const acknowledged = writes.findLastIndex(({ outcome }) => outcome === 'applied');
        for (const store of stores.filter((each) => each.replica().isLeader)) {
          reads.push({ read: store.look(), acknowledged });
          writes.push(store.propose(`${writes.length}`));
        }
        cluster.run(5);
      }
      wires.tap = () => true;
    }
    const served = reads.filter(({ read }) => read.value !== undefined);
    expect(served.filter(({ read, acknowledged }) => Number(read.value) < acknowledged)).toEqual([]);
    // No partition lasted long enough for a correct detector to cause these elections.
    expect(cluster.leader().replica().raft.term).toBeGreaterThan(5);
    expect(stores.reduce((sum, { host }) => sum + host.stats().leaseReads, 0)).toBeGreaterThan(200);
  },
);
