import { describe, expect, test } from 'vitest';
import { HostCluster, type HostStore } from './cluster.ts';

/** Writes every 10 ms. Returns the fraction of the writes that was applied within that time. */
function load(cluster: HostCluster, ms: number): number {
  let applied = 0;
  for (let at = 0; at < ms; at += 10) {
    const line = cluster.leaderOf()?.propose('x');
    cluster.run(10);
    if (line?.outcome === 'applied') applied++;
  }
  return (applied * 10) / ms;
}

/** Returns a cluster whose leader has acknowledged one write that is in a stalled commit, and one that is queued. */
function withStalledLeader(): [HostCluster, HostStore] {
  const cluster = new HostCluster().withLeader();
  const leader = cluster.leader();
  cluster.run(200);
  leader.log.stall();
  cluster.write('a');
  cluster.write('b');
  cluster.run(200);
  return [cluster, leader];
}

function expectIntactAfterPowerCut(cluster: HostCluster, store: HostStore): void {
  store.powerCut();
  store.start();
  expect([...store.host.unopened()]).toEqual([]);
  expect(cluster.settle()).toEqual(['a', 'b']);
  expect(store.lines()).toEqual(['a', 'b']);
}

describe('a leader whose own write is pending', () => {
  test('answers, and persists its state only after its log', () => {
    const [cluster, leader] = withStalledLeader();
    const replica = leader.replica();
    expect(replica.durableIndex).toBe(replica.applied.index - 2);
    leader.log.resume();
    cluster.run(10);
    expect(replica.durableIndex).toBe(replica.applied.index);
  });

  test('restarts after a power failure and receives the entries again', () => {
    expectIntactAfterPowerCut(...withStalledLeader());
  });

  test('writes the applied entries of a replica that stops', () => {
    const [cluster, leader] = withStalledLeader();
    leader.host.suspend(leader.replica(), 'a test');
    leader.log.resume();
    cluster.run(200);
    expectIntactAfterPowerCut(cluster, leader);
  });

  test('does not persist its state after the host has discarded the queued writes', () => {
    const [cluster, leader] = withStalledLeader();
    leader.host.stop();
    leader.state.commit(() => {});
    leader.log.resume();
    cluster.run(200);
    expectIntactAfterPowerCut(cluster, leader);
  });

  test('waits for its disk if the quorum needs it', () => {
    const [cluster, leader] = withStalledLeader();
    cluster.followers()[0]?.crash();
    const line = leader.propose('c');
    cluster.run(500);
    expect(line.outcome).toBe('open');
    leader.log.resume();
    cluster.until(() => line.outcome === 'applied', 10);
  });

  test.each([{ commitBytesMax: 250 }, { commitWritesMax: 4 }])('bounds its queue with %o', (tuning) => {
    const cluster = new HostCluster(3, tuning).withLeader();
    const leader = cluster.leader();
    leader.log.stall();
    for (let count = 0; count < 50; count++) {
      leader.propose('x'.repeat(100));
      cluster.run(10);
    }
    expect(leader.lines().length).toBeGreaterThan(2);
    expect(leader.lines().length).toBeLessThan(12);
    leader.log.resume();
    cluster.until(() => leader.lines().length === 50, 100);
  });
});

describe('leadership', () => {
  /** A log that takes 50 ms then writes 40 entries per second. */
  const SMALL_COMMITS = { commitWritesMax: 4 };

  test.each([50, 500])('stays with a store whose log takes %i ms, and writes do not wait', (diskMs) => {
    const cluster = new HostCluster().withLeader();
    const slow = cluster.leader();
    slow.diskMs = diskMs;
    expect(load(cluster, 6_000)).toBe(1);
    expect([slow.leaderships.length, slow.host.stats().isLogSlow]).toEqual([1, false]);
  });

  test.each([
    ['stalls', 3_000, {}],
    ['limits the write rate', 50, SMALL_COMMITS],
  ])('leaves a store whose log %s', (_, diskMs, tuning) => {
    const cluster = new HostCluster(3, tuning).withLeader();
    const slow = cluster.leader();
    slow.diskMs = diskMs;
    load(cluster, 2_500);
    expect(cluster.leader()).not.toBe(slow);
    expect(load(cluster, 3_000)).toBe(1);
    expect(cluster.stores.filter(({ host }) => host.stats().isLogSlow)).toEqual([slow]);
  });

  test('stays if all logs limit the write rate', () => {
    const cluster = new HostCluster(3, { commitBytesMax: 1, messageBytesMax: 1 }).withLeader();
    const leader = cluster.leader();
    for (const store of cluster.stores) store.diskMs = 50;
    expect(load(cluster, 6_000)).toBe(0);
    expect([leader.leaderships.length, leader.host.stats().isLogSlow]).toEqual([1, false]);
  });

  test('stays with a stalled log that the quorum needs', () => {
    const cluster = new HostCluster().withLeader();
    const leader = cluster.leader();
    cluster.followers()[0]?.crash();
    leader.log.stall();
    load(cluster, 5_000);
    expect([leader.leaderships.length, leader.host.stats().isLogSlow]).toEqual([1, true]);
  });

  test.each([[[50, 50, 50]], [[500, 400, 300]], [[4_000, 4_000, 4_000]], [[500, 500, 0.2]], [[5, 0.2, 0.2]]])(
    'stays if the disks of the leader and the followers take %j ms',
    (delays) => {
      const cluster = new HostCluster().withLeader();
      const leader = cluster.leader();
      for (const [at, store] of [leader, ...cluster.followers()].entries())
        store.diskMs = delays[at] as number;
      load(cluster, 12_000);
      expect(leader.leaderships).toHaveLength(1);
      expect(leader.replica().transfer.backoffs.size).toBe(0);
    },
  );

  test.each([{}, SMALL_COMMITS])('stays through short stalls with %o', (tuning) => {
    const cluster = new HostCluster(3, tuning).withLeader();
    const leader = cluster.leader();
    for (let round = 0; round < 4; round++) {
      leader.log.stall();
      load(cluster, 1_000);
      leader.log.resume();
      load(cluster, 1_500);
    }
    expect(leader.leaderships).toHaveLength(1);
  });

  test('does not return to a slow store until its log has recovered', () => {
    const cluster = new HostCluster(3, { stateSlowMs: 4_000 }).withLeader();
    const slow = cluster.leader();
    const transfer = (): boolean =>
      cluster.leader().host.placement.transferTo(cluster.leader().replica(), slow.id);
    slow.diskMs = 3_000;
    load(cluster, 8_000);
    expect(transfer()).toBe(false);
    slow.diskMs = 0.2;
    load(cluster, 5_500);
    expect(transfer()).toBe(true);
    load(cluster, 3_000);
    expect(cluster.leader()).toBe(slow);
  });
});
