import { CorruptionError } from '@flotilla/base';
import type { LogStore } from '@flotilla/ports';
import { describe, expect, test } from 'vitest';
import { HostCluster, type HostStore } from './cluster.ts';
import { POISON } from './journal.ts';

const GROUP = { gid: 1, incarnation: 1 };

function patched(inner: LogStore, patch: Partial<LogStore>): LogStore {
  return new Proxy(inner, {
    get: (target, name) => {
      const value = Reflect.get(patch, name) ?? Reflect.get(target, name);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
}

test('apply pauses at the replay limit and resumes once the state is durable', () => {
  const cluster = new HostCluster(1, { replayBytesMax: 3_000, applyBytesPerTurn: 1_000 }).withLeader();
  const store = cluster.leader();
  store.state.stall();
  const lines = Array.from({ length: 20 }, (_, at) => store.propose(`${at} ${'x'.repeat(500)}`));
  cluster.run(40);
  const applied = lines.filter(({ outcome }) => outcome === 'applied').length;
  expect(applied).toBeGreaterThan(0);
  expect(applied).toBeLessThan(20);
  store.state.resume();
  cluster.run(20);
  expect(lines.every(({ outcome }) => outcome === 'applied')).toBe(true);
});

test('every group makes progress under a small per-turn apply budget', () => {
  const cluster = new HostCluster(1, { applyBytesPerTurn: 1_000 }).start();
  const gids = Array.from({ length: 20 }, (_, at) => at + 1);
  for (const gid of gids) cluster.createGroup(gid);
  cluster.until(() => gids.every((gid) => cluster.leaderOf(gid) !== undefined));
  const lines = gids.map((gid) => cluster.leader(gid).propose('y'.repeat(900), gid));
  cluster.run(20);
  expect(lines.every(({ outcome }) => outcome === 'applied')).toBe(true);
});

test('the uncommitted bytes limit of a store covers all its groups, even within one turn', () => {
  const cluster = new HostCluster(1, { storeUncommittedBytesMax: 1_000 }).start();
  cluster.createGroup(1);
  cluster.createGroup(2);
  cluster.until(() => cluster.leaderOf(1) !== undefined && cluster.leaderOf(2) !== undefined);
  const store = cluster.leader(1);
  const first = store.propose('x'.repeat(600), 1);
  const second = store.propose('x'.repeat(600), 2);
  expect(second.outcome).toBe('overloaded');
  expect(second.why).toContain('uncommitted');
  cluster.until(() => first.outcome === 'applied');
  // Neither applied nor refused proposals leak budget.
  for (let at = 0; at < 10; at++) {
    const line = store.propose('x'.repeat(900), 2);
    store.propose('x'.repeat(900), 1);
    cluster.until(() => line.outcome === 'applied');
  }
});

test('a proposal that meets corruption during apply is reported as lost', () => {
  const cluster = new HostCluster().withLeader();
  const leader = cluster.leader();
  const lines = ['before', POISON, 'after'].map((text) => leader.propose(text));
  cluster.until(() => lines.every(({ outcome }) => outcome !== 'open'));
  expect(lines.map(({ outcome }) => outcome)).toEqual(['applied', 'lost', 'lost']);
  expect(leader.replica().broken).toMatch(/corrupt state/);
  expect(leader.fatal).toEqual([]);
});

describe('a fatal fault in the middle of a turn', () => {
  test('suppresses all further frames and responses', () => {
    const cluster = new HostCluster();
    let isFailing = false;
    const faulty = cluster.store('s1');
    faulty.hooks = {
      logStore: (inner) =>
        patched(inner, {
          commit: (writes, done) => {
            if (isFailing) throw new CorruptionError('a run that is to be cut is gone');
            inner.commit(writes, done);
          },
        }),
    };
    cluster.withLeader();
    cluster.leader().host.transferLeader(cluster.leader().replica(), 1);
    cluster.until(() => cluster.leaderOf() === faulty);
    cluster.run(200);
    isFailing = true;
    let after = 0;
    cluster.wires.tap = (frame) => {
      if (frame.from === faulty.id && faulty.fatal.length > 0) after++;
      return true;
    };
    faulty.propose('a');
    const look = faulty.look();
    // Stands in for heartbeats of other groups in the same turn.
    faulty.host.transferLeader(faulty.replica(), 2);
    cluster.run(500);
    expect(faulty.fatal).toHaveLength(1);
    expect(faulty.fatal[0]).toMatch(/^70 /);
    expect(after).toBe(0);
    expect(look.value).toBeUndefined();
  });
});

test('a group without a readable record is reported and is not created again', () => {
  const cluster = new HostCluster().withLeader();
  const faulty = cluster.followers()[0] as HostStore;
  faulty.crash();
  faulty.hooks = {
    logStore: (inner) => patched(inner, { replicas: () => [], damaged: () => [GROUP] }),
  };
  faulty.start();
  expect([...faulty.host.unopened()]).toMatchObject([{ group: GROUP, raftId: 0 }]);
  let refused: string | undefined;
  faulty.host.create(GROUP, 2, cluster.places(), (why) => {
    refused = why;
  });
  cluster.run(10);
  expect(refused).toMatch(/never used again/);
  expect(faulty.host.replica(1)).toBeUndefined();
});
