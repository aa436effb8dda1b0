import { CorruptionError } from '@flotilla/base';
import type { LogStore } from '@flotilla/ports';
import { describe, expect, test } from 'vitest';
import { Bench, type BenchStore } from './bench.ts';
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
  const bench = new Bench(1, { replayBytesMax: 3_000, applyBytesPerTurn: 1_000 }).withLeader();
  const store = bench.leader();
  store.state.stall();
  const lines = Array.from({ length: 20 }, (_, at) => store.propose(`${at} ${'x'.repeat(500)}`));
  bench.run(40);
  const applied = lines.filter(({ fate }) => fate === 'applied').length;
  expect(applied).toBeGreaterThan(0);
  expect(applied).toBeLessThan(20);
  store.state.resume();
  bench.run(20);
  expect(lines.every(({ fate }) => fate === 'applied')).toBe(true);
});

test('every group makes progress under a small per-turn apply budget', () => {
  const bench = new Bench(1, { applyBytesPerTurn: 1_000 }).start();
  const gids = Array.from({ length: 20 }, (_, at) => at + 1);
  for (const gid of gids) bench.createGroup(gid);
  bench.until(() => gids.every((gid) => bench.leaderOf(gid) !== undefined));
  const lines = gids.map((gid) => bench.leader(gid).propose('y'.repeat(900), gid));
  bench.run(20);
  expect(lines.every(({ fate }) => fate === 'applied')).toBe(true);
});

test('the uncommitted bytes limit of a store covers all its groups, even within one turn', () => {
  const bench = new Bench(1, { storeUncommittedBytesMax: 1_000 }).start();
  bench.createGroup(1);
  bench.createGroup(2);
  bench.until(() => bench.leaderOf(1) !== undefined && bench.leaderOf(2) !== undefined);
  const store = bench.leader(1);
  const first = store.propose('x'.repeat(600), 1);
  const second = store.propose('x'.repeat(600), 2);
  expect(second.fate).toBe('overloaded');
  expect(second.why).toContain('uncommitted');
  bench.until(() => first.fate === 'applied');
  // Neither applied nor refused proposals leak budget.
  for (let at = 0; at < 10; at++) {
    const line = store.propose('x'.repeat(900), 2);
    store.propose('x'.repeat(900), 1);
    bench.until(() => line.fate === 'applied');
  }
});

test('a proposal that meets corruption during apply is reported as lost', () => {
  const bench = new Bench().withLeader();
  const leader = bench.leader();
  const lines = ['before', POISON, 'after'].map((text) => leader.propose(text));
  bench.until(() => lines.every(({ fate }) => fate !== 'open'));
  expect(lines.map(({ fate }) => fate)).toEqual(['applied', 'lost', 'lost']);
  expect(leader.replica().broken).toMatch(/damaged state/);
  expect(leader.fatal).toEqual([]);
});

describe('a fatal fault in the middle of a turn', () => {
  test('suppresses all further frames and responses', () => {
    const bench = new Bench();
    let isFailing = false;
    const faulty = bench.store('s1');
    faulty.hooks = {
      logStore: (inner) =>
        patched(inner, {
          commit: (writes, done) => {
            if (isFailing) throw new CorruptionError('a run that is to be cut is gone');
            inner.commit(writes, done);
          },
        }),
    };
    bench.withLeader();
    bench.leader().host.transferLeader(bench.leader().replica(), 1);
    bench.until(() => bench.leaderOf() === faulty);
    bench.run(200);
    isFailing = true;
    let after = 0;
    bench.wires.tap = (frame) => {
      if (frame.from === faulty.id && faulty.fatal.length > 0) after++;
      return true;
    };
    faulty.propose('a');
    const look = faulty.look();
    // Stands in for heartbeats of other groups in the same turn.
    faulty.host.transferLeader(faulty.replica(), 2);
    bench.run(500);
    expect(faulty.fatal).toHaveLength(1);
    expect(faulty.fatal[0]).toMatch(/^70 /);
    expect(after).toBe(0);
    expect(look.value).toBeUndefined();
  });
});

test('a group without a readable record is reported and is not created again', () => {
  const bench = new Bench().withLeader();
  const faulty = bench.followers()[0] as BenchStore;
  faulty.crash();
  faulty.hooks = {
    logStore: (inner) => patched(inner, { replicas: () => [], damaged: () => [GROUP] }),
  };
  faulty.start();
  expect([...faulty.host.unopened()]).toMatchObject([{ group: GROUP, raftId: 0 }]);
  let refused: string | undefined;
  faulty.host.create(GROUP, 2, bench.places(), (why) => {
    refused = why;
  });
  bench.run(10);
  expect(refused).toMatch(/never used again/);
  expect(faulty.host.replica(1)).toBeUndefined();
});
