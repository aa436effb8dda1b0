import { Reader } from '@flotilla/base';
import {
  FrameKind,
  readHeartbeatAcks,
  readHeartbeats,
  readRaftMessage,
  readVoteRefusal,
} from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { HostCluster, type HostStore } from './cluster.ts';
import type { Sent } from './fake-links.ts';
import type { Journal } from './journal.ts';

const REMOVED_GROUP = { gid: 1, incarnation: 1 };

/** Creates groups 1 and 2 on all stores and writes to both. */
function twoGroups(cluster = new HostCluster()): HostCluster {
  cluster.start();
  cluster.createGroup(1);
  cluster.createGroup(2);
  cluster.until(() => cluster.leaderOf(1) !== undefined && cluster.leaderOf(2) !== undefined);
  for (const gid of [1, 2]) {
    for (const text of ['a', 'b', 'c']) cluster.write(text, gid);
    cluster.settle(gid);
  }
  return cluster;
}

function destroy(store: HostStore): { refused: string | undefined; isDone: boolean } {
  const end = { refused: undefined as string | undefined, isDone: false };
  store.host.destroy(REMOVED_GROUP, (refused) => {
    end.refused = refused;
    end.isDone = true;
  });
  return end;
}

/** Returns the groups that a frame refers to. */
function groupsIn({ kind, body }: Sent): number[] {
  if (kind === FrameKind.beat) return readHeartbeats(body).beats.map(({ group }) => group.gid);
  if (kind === FrameKind.beatAck) return readHeartbeatAcks(body).map(({ group }) => group.gid);
  if (kind === FrameKind.voteRefusal) return [readVoteRefusal(body).group.gid];
  if (kind !== FrameKind.raft) return [];
  const from = new Reader(body);
  const gids: number[] = [];
  while (from.remaining > 0) gids.push(readRaftMessage(from).group.gid);
  return gids;
}

/** Counts the group's keys that are visible to reads. */
function keysOf(store: HostStore, gid: number, incarnation = 1): number {
  const [from, to] = [incarnation, incarnation + 1].map((last) => {
    const prefix = new Uint8Array(12);
    new DataView(prefix.buffer).setUint32(0, gid);
    new DataView(prefix.buffer).setUint32(8, last);
    return prefix;
  });
  let count = 0;
  try {
    store.state.scan(from as Uint8Array, to, () => {
      count++;
      return true;
    });
  } catch {
    // An unreadable key counts too.
    count++;
  }
  return count;
}

/** Asserts that group 1 is permanently removed and group 2 still serves. */
function expectRemoved(cluster: HostCluster, store: HostStore): void {
  cluster.until(() => keysOf(store, 1) === 0);
  expect(store.host.replica(1)).toBeUndefined();
  expect([...store.host.unopened()]).toEqual([]);
  expect(store.log.bytes(REMOVED_GROUP)).toBe(0);
  expect(store.log.replicas().find(({ group }) => group.gid === 1)?.removed).toBe(true);
  let refused: string | undefined;
  store.host.create(REMOVED_GROUP, 1, cluster.places(), (why) => {
    refused = why;
  });
  expect(refused).toMatch(/never used again/);
  expect(store.fatal).toEqual([]);
  cluster.until(() => cluster.leaderOf(2) !== undefined);
  cluster.write('goes on', 2);
  expect(cluster.settle(2).at(-1)).toBe('goes on');
  expect(keysOf(store, 2)).toBeGreaterThan(0);
}

describe('a removed replica', () => {
  test('stops participating immediately and fails its pending requests', () => {
    const cluster = twoGroups();
    const leader = cluster.leader(1);
    const replica = leader.replica(1);
    const proposed = leader.propose('in the log', 1);
    cluster.run(0);
    const waiting = leader.propose('not taken yet', 1);
    const look = leader.look(1);
    const end = destroy(leader);
    expect(waiting.outcome).toBe('not-leader');
    expect(proposed.outcome).toBe('lost');
    expect(look.refusal).toEqual({ kind: 'not-leader' });
    expect(leader.leaderships.at(-1)).toBe('1.1 false');
    expect(leader.host.replica(1)).toBeUndefined();
    const late = leader.host;
    const seen = { refused: false };
    late.read(replica, {
      evaluate() {},
      deliver() {},
      refused: () => {
        seen.refused = true;
      },
      expired: () => false,
    });
    expect(seen.refused).toBe(true);
    expect(late.isSureToLead(replica)).toBe(false);
    const said = new Set<number>();
    cluster.wires.tap = (frame) => {
      if (frame.from === leader.id) for (const gid of groupsIn(frame)) said.add(gid);
      return true;
    };
    cluster.until(() => end.isDone);
    expect(end.refused).toBeUndefined();
    cluster.run(2_000);
    expect([...said]).toEqual([2]);
    cluster.wires.tap = () => true;
    expectRemoved(cluster, leader);
    leader.crash();
    leader.start();
    expectRemoved(cluster, leader);
  });

  test('is deleted on all stores, and the group can be created with a new incarnation', () => {
    const cluster = twoGroups();
    const ends = cluster.stores.map(destroy);
    cluster.until(() => ends.every((end) => end.isDone));
    cluster.createGroup(1, cluster.places(), 7);
    cluster.until(() => cluster.leaderOf(1) !== undefined);
    cluster.write('new', 1);
    expect(cluster.settle(1)).toEqual(['new']);
    for (const store of cluster.stores) {
      cluster.until(() => keysOf(store, 1) === 0);
      expect(keysOf(store, 1, 7)).toBeGreaterThan(0);
      expect(store.fatal).toEqual([]);
    }
    expect(cluster.settle(2)).toEqual(['a', 'b', 'c']);
    for (const store of cluster.stores) store.powerCut();
    for (const store of cluster.stores) store.start();
    cluster.until(() => cluster.leaderOf(1) !== undefined);
    expect(cluster.settle(1)).toEqual(['new']);
  });

  test('blocks the next incarnation until the removal is durable', () => {
    const cluster = twoGroups();
    const store = cluster.leader(1);
    const next = { gid: 1, incarnation: 7 };
    const refusals: (string | undefined)[] = [];
    const create = (): void => {
      store.host.create(next, 1, cluster.places(), (refused) => refusals.push(refused));
    };
    create();
    const end = destroy(store);
    create();
    cluster.until(() => end.isDone);
    create();
    cluster.until(() => refusals.length === 3);
    expect(refusals[0]).toMatch(/is still here: it must be removed/);
    expect(refusals[1]).toMatch(/is being removed/);
    expect(refusals[2]).toBeUndefined();
    expect(store.host.replica(1)?.group).toEqual(next);
    // Removing the old incarnation again is a no-op.
    expect(destroy(store).isDone).toBe(true);
    expect(store.host.replica(1)?.group).toEqual(next);
  });

  test('ignores frames that are still in flight', () => {
    const cluster = twoGroups();
    const follower = cluster.followers(1)[0] as HostStore;
    const frames: Sent[] = [];
    cluster.wires.tap = (frame) => {
      if (frame.to === follower.id) frames.push(frame);
      return true;
    };
    cluster.write('late', 1);
    cluster.run(120);
    destroy(follower);
    for (const frame of frames) cluster.wires.replay(frame);
    cluster.run(2_000);
    expectRemoved(cluster, follower);
  });

  test.each(['crash', 'power cut', 'power cut that keeps a part'])(
    'is either intact or permanently gone after a %s at any point of the removal',
    (how) => {
      let kept = 0;
      let gone = 0;
      for (let at = 0; at < 60; at += at < 0.5 ? 0.1 : 6) {
        const cluster = twoGroups();
        const store = cluster.leader(1);
        // Enough data that the removal takes several batches.
        for (let line = 0; line < 3; line++) cluster.write('x'.repeat(100), 1);
        for (let key = 0; key < 2_000; key++) {
          const bytes = new Uint8Array(24);
          const view = new DataView(bytes.buffer);
          view.setUint32(0, 1);
          view.setUint32(8, 1);
          view.setUint32(12, 1);
          view.setUint32(20, key);
          store.state.put(bytes, Uint8Array.of(1));
        }
        store.state.commit(() => {});
        cluster.run(1);
        const lines = store.lines(1).length;
        destroy(store);
        cluster.run(at);
        if (how === 'crash') store.crash();
        else store.powerCut((pending) => (how === 'power cut' ? 0 : Math.ceil(pending / 2)));
        store.start();
        if (store.host.replica(1) !== undefined) {
          kept++;
          expect(store.lines(1).length).toBeLessThanOrEqual(lines);
          cluster.settle(1);
          destroy(store);
        } else {
          gone++;
        }
        expectRemoved(cluster, store);
      }
      expect(gone).toBeGreaterThan(8);
      expect(kept > 0).toBe(how === 'power cut');
    },
  );

  test('aborts incoming and outgoing snapshots and deletes staged data', () => {
    for (const end of ['receiver', 'sender']) {
      let caught = 0;
      for (let at = 0; at < 2; at += 0.2) {
        const cluster = new HostCluster(3, { logKeepBytes: 2_000, snapshotSilenceMs: 2_000 });
        twoGroups(cluster);
        const away = cluster.followers(1)[0] as HostStore;
        away.crash();
        cluster.until(() => cluster.leaderOf(1) !== undefined);
        for (let line = 0; line < 6; line++) cluster.write('x'.repeat(100_000), 1);
        cluster.run(50);
        away.start();
        const has = (event: string): boolean => away.events.some((each) => each.startsWith(event));
        cluster.until(() => has('snapshot-receive'));
        cluster.run(at);
        const ending = end === 'receiver' ? away : cluster.leader(1);
        if (!has('snapshot-installed')) caught++;
        destroy(ending);
        cluster.run(3_000);
        expectRemoved(cluster, ending);
        expect([...away.host.replicas()].length).toBe(end === 'receiver' ? 1 : 2);
      }
      expect(caught).toBeGreaterThan(2);
    }
  });

  test('can be one that is quarantined or could not be opened', () => {
    for (const isOpened of [true, false]) {
      const cluster = twoGroups();
      const faulty = cluster.followers(1)[0] as HostStore;
      if (isOpened) {
        faulty.state.corrupt((faulty.replica(1).machine as Journal).keyOf(2));
        faulty.host.attempt(faulty.replica(1), () => faulty.journal(1).load());
        expect(faulty.replica(1).broken).toBeDefined();
      } else {
        faulty.log.corrupt(REMOVED_GROUP);
        faulty.crash();
        faulty.start();
        expect([...faulty.host.unopened()].map(({ group }) => group)).toEqual([REMOVED_GROUP]);
        let refused: string | undefined;
        faulty.host.create({ gid: 1, incarnation: 7 }, 1, cluster.places(), (why) => {
          refused = why;
        });
        expect(refused).toMatch(/is still here/);
      }
      const end = destroy(faulty);
      cluster.until(() => end.isDone);
      expectRemoved(cluster, faulty);
      faulty.crash();
      faulty.start();
      expectRemoved(cluster, faulty);
    }
  });

  test('can be one whose replica record is unreadable', () => {
    const cluster = twoGroups();
    const faulty = cluster.followers(1)[0] as HostStore;
    let isUnreadable = true;
    faulty.hooks = {
      logStore: (store) => ({
        replicas: () => store.replicas().filter(({ group }) => group.gid !== 1 || !isUnreadable),
        damaged: () => (isUnreadable ? [REMOVED_GROUP] : []),
        hardState: (group) => store.hardState(group),
        span: (group) => store.span(group),
        term: (group, index) => store.term(group, index),
        entries: (group, lo, hi, bytesMax) => store.entries(group, lo, hi, bytesMax),
        bytes: (group) => store.bytes(group),
        commit: (writes, done) => store.commit(writes, done),
      }),
    };
    faulty.log.corrupt(REMOVED_GROUP);
    faulty.crash();
    faulty.start();
    expect([...faulty.host.unopened()].map(({ raftId }) => raftId)).toEqual([0]);
    const end = destroy(faulty);
    isUnreadable = false;
    cluster.until(() => end.isDone);
    expectRemoved(cluster, faulty);
  });

  test('removal is refused during creation and is a no-op for an unknown replica', () => {
    const cluster = new HostCluster().start();
    const store = cluster.store('s1');
    expect(destroy(store)).toEqual({ refused: undefined, isDone: true });
    cluster.createGroup(1);
    expect(destroy(store).refused).toMatch(/being created: retry later/);
    cluster.until(() => cluster.leaderOf(1) !== undefined);
    const [one, two] = [destroy(store), destroy(store)];
    expect([one.isDone, two.isDone]).toEqual([false, false]);
    cluster.until(() => one.isDone && two.isDone);
  });

  test('whose tombstone cannot be written ends the process', () => {
    const cluster = twoGroups();
    const store = cluster.leader(1);
    store.log.failNextCommit();
    const end = destroy(store);
    cluster.run(50);
    expect(store.fatal.join()).toMatch(/input\/output error/);
    expect(end.isDone).toBe(false);
  });
});

describe('the state machine is notified of the durable index', () => {
  test('monotonically, and only once the state is durable', () => {
    const cluster = twoGroups();
    const store = cluster.followers(1)[0] as HostStore;
    store.state.stall();
    cluster.write('d', 1);
    cluster.run(200);
    const journal = store.journal(1);
    const { index } = store.replica(1).applied;
    expect(journal.durableTo.at(-1)).toBeLessThan(index);
    store.state.resume();
    cluster.until(() => journal.durableTo.at(-1) === index);
    const steps = journal.durableTo;
    expect(steps).toEqual([...steps].sort((left, right) => left - right));
    store.powerCut();
    store.start();
    expect(store.journal(1).durableTo).toEqual([index]);
    expect(store.lines(1)).toContain('d');
  });

  test('after a snapshot is installed', () => {
    const cluster = new HostCluster(3, { logKeepBytes: 2_000 }).withLeader();
    cluster.settle();
    const away = cluster.followers()[0] as HostStore;
    away.crash();
    for (let at = 0; at < 60; at++) cluster.write(`line ${at} ${'x'.repeat(100)}`);
    cluster.run(100);
    away.start();
    cluster.until(() => away.events.some((event) => event.startsWith('snapshot-installed')));
    expect(away.journal().durableTo[0]).toBe(away.replica().applied.index);
  });
});

test('apply time is measured per replica', () => {
  const cluster = new HostCluster();
  const slow = cluster.store('s1');
  slow.hooks = {
    stateStore: (store) => ({
      pendingBytes: 0,
      get: (key) => store.get(key),
      scan: (from, to, visit, options) => store.scan(from, to, visit, options),
      put: (key, value) => {
        // A state machine key of group 1.
        if (key[3] === 1 && key[16] === 1) slow.monoOffsetMs += 2;
        store.put(key, value);
      },
      delete: (key) => store.delete(key),
      deleteRange: (from, to) => store.deleteRange(from, to),
      beforeCommit: (writeBack) => store.beforeCommit(writeBack),
      commit: (done, urgency) => store.commit(done, urgency),
      snapshot: () => store.snapshot(),
      release: (from, to) => store.release(from, to),
    }),
  };
  twoGroups(cluster);
  expect(slow.replica(1).applyMs).toBe(6);
  expect(slow.replica(2).applyMs).toBe(0);
});

test('replica creation that is interrupted by a crash leaves no orphaned state', () => {
  const cluster = twoGroups();
  const [faulty] = cluster.stores as [HostStore];
  const incomplete = { gid: 9, incarnation: 1 };
  faulty.log.failNextCommit();
  faulty.host.create(incomplete, 1, [{ raftId: 1, storeId: faulty.id, storeIncarnation: 'x' }], () => {});
  cluster.until(() => faulty.fatal.length > 0);
  expect(keysOf(faulty, 9)).toBe(1);
  faulty.crash();
  expect(keysOf(faulty, 9)).toBe(1);
  faulty.start();
  expect(keysOf(faulty, 9)).toBe(0);
  expect(keysOf(faulty, 1)).toBeGreaterThan(0);
  // Cleanup must not delete the state of a replica that is created again immediately.
  faulty.host.create(incomplete, 1, [{ raftId: 1, storeId: faulty.id, storeIncarnation: 'x' }], () => {});
  cluster.run(2_000);
  expect(keysOf(faulty, 9)).toBeGreaterThan(0);
  expect(faulty.host.replica(9)?.isLeader).toBe(true);
});

test('an idle store exits if its log hangs while it removes a replica', () => {
  const cluster = new HostCluster().withLeader();
  const faulty = cluster.followers()[0] as HostStore;
  cluster.run(5_000);
  faulty.log.stall();
  destroy(faulty);
  cluster.run(21_000);
  expect(faulty.fatal).toEqual([expect.stringMatching(/^70 a log commit has been pending/)]);
});
