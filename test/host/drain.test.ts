import { CorruptionError, MessageKind, Reader } from '@flotilla/base';
import { FrameKind, readRaftMessage } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { HostCluster, type HostStore } from './cluster.ts';

/** Creates three stores, with every group led by s1. */
function ledByOne(groups: number): { readonly cluster: HostCluster; readonly leader: HostStore } {
  const cluster = new HostCluster().start();
  for (let gid = 1; gid <= groups; gid++) cluster.createGroup(gid);
  for (let gid = 1; gid <= groups; gid++) cluster.until(() => cluster.leaderOf(gid) !== undefined);
  const leader = cluster.store('s1');
  for (let gid = 1; gid <= groups; gid++) {
    const now = cluster.leader(gid);
    if (now !== leader) now.host.transferLeader(now.replica(gid), leader.replica(gid).raftId);
    cluster.until(() => cluster.leaderOf(gid) === leader);
  }
  cluster.run(200);
  return { cluster, leader };
}

function leads(store: HostStore): number {
  return [...store.host.replicas()].filter((replica) => replica.isLeader).length;
}

/**
 * Drains the stores concurrently until none has a transferable leadership. Returns the elapsed milliseconds.
 */
function drain(cluster: HostCluster, stores: readonly HostStore[]): number {
  const isDone = new Map(stores.map((store) => [store, false]));
  const begin = cluster.time.monoMs();
  while ([...isDone.values()].includes(false)) {
    for (const store of stores) isDone.set(store, store.host.drain());
    cluster.run(50);
    expect(cluster.time.monoMs() - begin).toBeLessThan(5_000);
  }
  return cluster.time.monoMs() - begin;
}

describe('draining stores', () => {
  test('transfer each leadership once, to the remaining store and not to each other', () => {
    const { cluster, leader } = ledByOne(8);
    const stays = cluster.store('s3');
    let transfers = 0;
    cluster.wires.tap = (frame) => {
      const from = new Reader(frame.body);
      while (frame.kind === FrameKind.raft && from.remaining > 0) {
        if (readRaftMessage(from).message.kind === MessageKind.timeoutNow) transfers++;
      }
      return true;
    };
    // The leader learns that s2 is draining before it chooses a target.
    cluster.store('s2').host.drain();
    cluster.run(5);
    const took = drain(cluster, [leader, cluster.store('s2')]);
    expect(took).toBeLessThan(500);
    expect(cluster.stores.map(leads)).toEqual([0, 0, 8]);
    expect(transfers).toBe(8);
    expect(leads(stays)).toBe(8);
  });

  test('that learn of each other late still leave every leadership on the remaining store', () => {
    const { cluster, leader } = ledByOne(8);
    expect(drain(cluster, [leader, cluster.store('s2')])).toBeLessThan(1_000);
    expect(cluster.stores.map(leads)).toEqual([0, 0, 8]);
  });

  test('finish when all other stores are draining or down', () => {
    const { cluster } = ledByOne(3);
    for (const store of cluster.stores) store.host.drain();
    cluster.run(5);
    expect(drain(cluster, cluster.stores)).toBeLessThan(1_000);
    cluster.store('s2').crash();
    cluster.store('s3').crash();
    expect(cluster.store('s1').host.drain()).toBe(true);
  });

  test('resend lost drain notifications', () => {
    const { cluster, leader } = ledByOne(2);
    const refused = cluster.wires.refuse((frame) => frame.kind === FrameKind.draining, 3);
    drain(cluster, [cluster.store('s2')]);
    drain(cluster, [cluster.store('s2'), leader]);
    expect(refused.count).toBe(3);
    expect(cluster.stores.map(leads)).toEqual([0, 0, 2]);
  });

  test('do not transfer to a corrupt replica on a healthy store', () => {
    const { cluster, leader } = ledByOne(1);
    const sick = cluster.store('s2');
    sick.host.attempt(sick.replica(1), () => {
      throw new CorruptionError('a checksum does not fit');
    });
    cluster.run(3_000);
    expect(drain(cluster, [leader])).toBeLessThan(500);
    expect(leads(cluster.store('s3'))).toBe(1);
  });

  test('can receive leadership again after a restart', () => {
    const { cluster, leader } = ledByOne(2);
    for (const id of ['s2', 's3']) {
      const store = cluster.store(id);
      drain(cluster, [store]);
      store.crash();
      store.start();
    }
    cluster.run(1_000);
    drain(cluster, [leader]);
    expect(leads(leader)).toBe(0);
    expect(leads(cluster.store('s2')) + leads(cluster.store('s3'))).toBe(2);
  });
});
