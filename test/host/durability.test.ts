import { MessageKind, Prng, Reader } from '@flotilla/base';
import { hostTuning } from '@flotilla/host';
import type { LogStore, LogWrite } from '@flotilla/ports';
import { FrameKind, readRaftMessage } from '@flotilla/wire';
import { describe, expect, test, vi } from 'vitest';
import { Bench, type BenchStore } from './bench.ts';
import type { Sent } from './fake-links.ts';

const GROUP = { gid: 1, incarnation: 1 };

/** What of group 1 was written on one store. */
class LogView {
  term = 0;
  vote = 0;
  /** Of the entries, by index. */
  terms: number[] = [];

  constructor(store: LogStore) {
    const { first, last } = store.span(GROUP);
    for (let index = first; index <= last; index++) this.terms[index] = store.term(GROUP, index) ?? 0;
    Object.assign(this, store.hardState(GROUP));
  }

  take({ hardState, entries, replica }: LogWrite): void {
    if (replica !== undefined) {
      this.terms = [];
      this.terms[replica.start.index] = replica.start.term;
    }
    if (hardState !== undefined) ({ term: this.term, vote: this.vote } = hardState);
    for (const { index, term } of entries ?? []) {
      this.terms.length = index;
      this.terms.push(term);
    }
  }
}

/** What of group 1 is durable on one store, as the log store said by calling back. */
class DurableView {
  #written: LogView | undefined;
  #durable: LogView | undefined;

  /** The log store as the host gets it. */
  watch(inner: LogStore): LogStore {
    // A process that was killed may have written more than it was told.
    const [written, durable] = [new LogView(inner), new LogView(inner)];
    this.#written = written;
    this.#durable = durable;
    const commit: LogStore['commit'] = (writes, done) => {
      for (const write of writes) written.take(write);
      inner.commit(writes, (failure) => {
        if (failure === undefined) for (const write of writes) durable.take(write);
        done(failure);
      });
    };
    return new Proxy(inner, {
      get: (target, name) => {
        if (name === 'commit') return commit;
        const value = Reflect.get(target, name);
        return typeof value === 'function' ? value.bind(target) : value;
      },
    });
  }

  /** What is wrong with sending this now; undefined if nothing is. */
  problemOf(frame: Sent): string | undefined {
    const [written, durable] = [this.#written, this.#durable];
    if (frame.kind !== FrameKind.raft || written === undefined || durable === undefined) return undefined;
    const from = new Reader(frame.body);
    while (from.remaining > 0) {
      const { message } = readRaftMessage(from);
      if (message.reject) continue;
      const { term, index } = message;
      if (message.kind === MessageKind.voteResp && (durable.term < term || durable.vote !== message.to)) {
        return `a vote for ${message.to} in term ${term} before it is durable`;
      }
      if (message.kind !== MessageKind.appResp) continue;
      const last = durable.terms.length - 1;
      if (last < index || durable.term < term)
        return `an acknowledgement of ${index} while ${last} is durable`;
      // In a later term something else may have been written there since.
      if (written.term === term && written.terms[index] !== durable.terms[index]) {
        return `an acknowledgement of ${index} while an entry of term ${durable.terms[index]} is durable there`;
      }
    }
    return undefined;
  }
}

function watched(bench: Bench): { problems: string[]; answers: () => number } {
  const problems: string[] = [];
  let answers = 0;
  const views = new Map(bench.stores.map((store) => [store.id, new DurableView()]));
  for (const store of bench.stores) {
    store.hooks = { logStore: (inner) => (views.get(store.id) as DurableView).watch(inner) };
  }
  bench.wires.tap = (frame) => {
    const problem = views.get(frame.from)?.problemOf(frame);
    if (problem !== undefined) problems.push(`${frame.from}: ${problem}`);
    if (frame.kind === FrameKind.raft) answers++;
    return true;
  };
  return { problems, answers: () => answers };
}

describe('persist before send', () => {
  test.each([1, 2, 3, 4])(
    'no vote and no acknowledgement leaves before its commit is durable (seed %i)',
    (seed) => {
      const bench = new Bench(3, {}, seed);
      const { problems, answers } = watched(bench);
      const random = new Prng(seed).fork('disk');
      for (const store of bench.stores) store.diskMs = 1 + random.below(20);
      bench.withLeader();
      for (let round = 0; round < 12; round++) {
        for (let at = 0; at < 5; at++) {
          bench.leaderOf()?.propose(`${round} ${at}`);
          bench.run(random.below(10));
        }
        const victim = bench.stores[random.below(3)] as BenchStore;
        victim.crash();
        bench.run(random.below(600));
        victim.start();
        bench.until(() => bench.leaderOf() !== undefined);
      }
      bench.settle();
      expect(answers()).toBeGreaterThan(100);
      expect(problems).toEqual([]);
    },
  );

  test('a vote survives a power cut that comes right after it was sent (R9)', () => {
    const bench = new Bench();
    const { problems } = watched(bench);
    bench.withLeader();
    const old = bench.leader();
    const [one, two] = bench.followers() as [BenchStore, BenchStore];
    const before = bench.wires.tap;
    const votes = new Map<string, Set<number>>();
    bench.wires.tap = (frame) => {
      if (frame.kind === FrameKind.raft) {
        const { message } = readRaftMessage(new Reader(frame.body));
        if (message.kind === MessageKind.voteResp && !message.reject) {
          const key = `${frame.from} ${message.term}`;
          votes.set(key, (votes.get(key) ?? new Set()).add(message.to));
          bench.time.set(0, () => {
            const voter = bench.store(frame.from);
            if (!voter.isRunning) return;
            voter.powerCut();
            expect(voter.log.hardState(GROUP)).toMatchObject({ term: message.term, vote: message.to });
            voter.start();
          });
        }
      }
      return before(frame);
    };
    old.crash();
    bench.run(3_000);
    expect(votes.size).toBeGreaterThan(0);
    for (const given of votes.values()) expect(given.size).toBe(1);
    bench.wires.tap = before;
    bench.until(() => bench.leaderOf() !== undefined);
    expect([one, two]).toContain(bench.leader());
    expect(problems).toEqual([]);
  });
});

describe('what was acknowledged', () => {
  test.each([11, 12, 13, 14, 15, 16])(
    'is there after power cuts at random moments, each once (seed %i)',
    (seed) => {
      const bench = new Bench(3, { logKeepBytes: 400 }, seed).withLeader();
      const random = new Prng(seed);
      const applied: string[] = [];
      const lines: { readonly text: string; readonly fate: string }[] = [];
      for (let round = 0; round < 15; round++) {
        for (let at = 0; at < 8; at++) {
          const leader = bench.leaderOf();
          if (leader !== undefined) lines.push(leader.propose(`${round}-${at}`));
          bench.run(random.below(3));
        }
        for (const line of lines.splice(0)) if (line.fate === 'applied') applied.push(line.text);
        const all = random.below(3) === 0;
        const victims = all ? bench.stores : [bench.stores[random.below(3)] as BenchStore];
        for (const victim of victims) victim.powerCut((pending) => random.below(pending + 1));
        bench.run(random.below(400));
        for (const victim of victims) victim.start();
        bench.until(() => bench.leaderOf() !== undefined);
      }
      const found = bench.settle();
      expect(applied.length).toBeGreaterThan(20);
      expect(found.filter((line) => applied.includes(line))).toEqual(applied);
      expect(new Set(found).size).toBe(found.length);
      for (const store of bench.stores) expect(store.lines()).toEqual(found);
    },
  );

  test('a leader commits with two followers while its own disk is slow, and applies what is durable only (R11)', () => {
    const bench = new Bench().withLeader();
    const leader = bench.leader();
    leader.diskMs = 200;
    const line = leader.propose('a');
    bench.run(100);
    expect(leader.replica().raft.commitIndex).toBe(leader.replica().raft.lastIndex);
    expect(line.fate).toBe('open');
    bench.until(() => line.fate === 'applied');
  });

  test('proposals of a leader that is cut off are lost, never applied wrongly (R19)', () => {
    const bench = new Bench().withLeader();
    const old = bench.leader();
    bench.wires.isolate(old.id);
    const lost = old.propose('lost');
    bench.run(1);
    bench.until(() => bench.stores.some((store) => store !== old && store.replica().isServing));
    const next = bench.stores.find((store) => store !== old && store.replica().isServing) as BenchStore;
    const kept = next.propose('kept');
    bench.until(() => kept.fate === 'applied');
    bench.until(() => lost.fate !== 'open');
    expect(lost.fate).toBe('lost');
    bench.wires.heal();
    expect(bench.settle()).toEqual(['kept']);
    expect(old.lines()).toEqual(['kept']);
    expect(old.propose('no').fate).toBe('not-leader');
  });
});

describe('a log that fails', () => {
  test('ends the process with code 70, and nothing leaves it afterwards (S1, L5)', () => {
    for (const who of ['leader', 'follower']) {
      const bench = new Bench().withLeader();
      const sick = who === 'leader' ? bench.leader() : (bench.followers()[0] as BenchStore);
      sick.log.failNextCommit();
      let after = 0;
      bench.wires.tap = (frame) => {
        if (frame.from === sick.id && sick.fatal.length > 0) after++;
        return true;
      };
      const line = bench.leader().propose('a');
      bench.until(() => sick.fatal.length > 0);
      const transactions = sick.state.pendingCommits;
      bench.run(5_000);
      expect(sick.fatal).toHaveLength(1);
      expect(sick.fatal[0]).toMatch(/^70 a log commit failed: /);
      expect(after).toBe(0);
      expect(sick.state.pendingCommits).toBeLessThanOrEqual(transactions);
      if (who === 'leader') expect(line.fate).not.toBe('applied');
    }
  });

  test('a chunk that becomes durable after the log failed is not acknowledged any more', () => {
    const bench = new Bench(3, { logKeepBytes: 2_000 }).withLeader();
    bench.settle();
    const away = bench.followers()[0] as BenchStore;
    away.crash();
    for (let at = 0; at < 20; at++) bench.write(`line ${at} ${'x'.repeat(1_000)}`);
    bench.run(50);
    away.diskMs = 5;
    away.start();
    bench.until(() => away.events.some((event) => event.startsWith('snapshot-receive')));
    let after = 0;
    bench.wires.tap = (frame) => {
      if (frame.from === away.id && away.fatal.length > 0) after++;
      return true;
    };
    bench.until(() => away.state.pendingCommits > 0);
    away.log.failNextCommit();
    away.host.create(
      { gid: 9, incarnation: 1 },
      1,
      [{ raftId: 1, storeId: away.id, storeIncarnation: 'x' }],
      () => {},
    );
    bench.run(1_000);
    expect(away.fatal).toHaveLength(1);
    expect(after).toBe(0);
  });

  test('of the state that holds entries up for a second has further writes refused, until they are applied', () => {
    const bench = new Bench(3, { replayBytesMax: 10 }).withLeader();
    const leader = bench.leader();
    bench.found(2, bench.places([leader.id]));
    bench.until(() => bench.leaderOf(2) !== undefined);
    leader.state.stall();
    bench.write('more than there is room for');
    const waiting = [leader.propose('a')];
    bench.run(950);
    waiting.push(leader.propose('b'));
    bench.run(200);
    expect(leader.propose('c')).toMatchObject({ fate: 'overloaded' });
    waiting.push(leader.propose('of a group that has not waited', 2));
    leader.state.resume();
    bench.until(() => waiting.every(({ fate }) => fate === 'applied'));
    bench.write('d');
  });

  test('of the state that never ends costs the leadership after 20 s, again and again, and the process after 3 minutes', () => {
    const bench = new Bench().withLeader();
    const sick = bench.leader();
    sick.state.stall();
    sick.propose('a');
    bench.run(19_000);
    expect(bench.leader()).toBe(sick);
    bench.run(2_000);
    expect(bench.leader()).not.toBe(sick);
    bench.leader().host.transferLeader(bench.leader().replica(), sick.replica().raftId);
    bench.run(1_000);
    expect(sick.leaderships).toEqual(['1.1 true', '1.1 false', '1.1 true', '1.1 false']);
    bench.run(157_000);
    expect(sick.fatal).toEqual([]);
    bench.run(2_000);
    expect(sick.fatal).toHaveLength(1);
    expect(sick.fatal[0]).toMatch(/^70 a commit of the state has been pending for \d+ ms$/);
  });

  test('that hangs for 3 s costs the leadership, and 20 s the process (S13)', () => {
    const bench = new Bench().withLeader();
    const sick = bench.leader();
    sick.log.stall();
    sick.propose('a');
    expect(bench.until(() => bench.leaderOf() !== sick && bench.leaderOf() !== undefined)).toBeLessThan(
      3_300,
    );
    expect(sick.fatal).toEqual([]);
    bench.write('b');
    bench.run(17_500);
    expect(sick.fatal).toHaveLength(1);
    expect(sick.fatal[0]).toMatch(/^70 a log commit has been pending for \d+ ms$/);
    sick.crash();
    sick.log.resume();
    sick.start();
    expect(bench.settle()).toContain('b');
  });
});

test('a process that was stopped for long goes on, though its commits were not answered meanwhile', () => {
  const bench = new Bench(3).withLeader();
  const leader = bench.leader();
  bench.write('before');
  leader.state.stall();
  leader.propose('meanwhile');
  bench.run(100);
  // Its clock goes on while nothing of it runs.
  leader.monoOffsetMs += 60_000;
  bench.run(1_000);
  leader.state.resume();
  bench.run(5_000);
  expect(leader.fatal).toEqual([]);
  expect(bench.settle()).toContain('meanwhile');
});

test('a follower whose disk is nearly full takes only what spares room, and the rest once there is some', () => {
  const bench = new Bench(3).withLeader();
  const [follower] = bench.followers() as [BenchStore];
  bench.write('before');
  bench.settle();
  follower.freeBytes = hostTuning.diskReserveBytes - 1;
  bench.write('-before');
  expect(bench.settle()).toEqual(['before', '-before']);

  bench.write('large');
  bench.write('-large');
  bench.run(5_000);
  expect(follower.log.span(GROUP).last).toBe(bench.leader().log.span(GROUP).last - 2);
  expect(follower.replica().raft.leaderId).toBe(bench.leader().replica().raftId);

  // Nor is it sent the same again and again: a core would do so at each heartbeat.
  let appends = 0;
  bench.wires.tap = ({ to, kind }) => {
    if (to === follower.id && kind === FrameKind.raft) appends++;
    return true;
  };
  const reads = vi.spyOn(bench.leader().log, 'entries');
  bench.run(10_000);
  expect(appends).toBeLessThanOrEqual(20);
  // And what is not sent is not read.
  expect(reads.mock.calls.length).toBeLessThanOrEqual(appends);

  follower.freeBytes = hostTuning.diskReserveBytes;
  bench.settle();
  expect(follower.lines()).toEqual(['before', '-before', 'large', '-large']);
});

test('while most disks are full the leader takes only what spares room, and that is committed', () => {
  const bench = new Bench(3).withLeader();
  bench.write('before');
  bench.settle();
  for (const follower of bench.followers()) follower.freeBytes = hostTuning.diskFullBytes - 1;
  // They say so at their next tick.
  bench.run(200);
  expect(bench.leader().propose('large').fate).toBe('overloaded');
  bench.write('-before');
  expect(bench.settle()).toEqual(['before', '-before']);

  // A leader that is new to this knows it before it leads.
  const old = bench.leader();
  old.crash();
  for (const store of bench.stores) store.freeBytes = 2 * hostTuning.diskFullBytes;
  old.freeBytes = hostTuning.diskFullBytes - 1;
  bench.run(200);
  old.start();
  bench.until(() => bench.leaderOf() !== undefined);
  const next = bench.leader();
  for (const store of bench.stores) store.freeBytes = store === next ? 1e12 : hostTuning.diskFullBytes - 1;
  // Also after a long time in which nothing happened in the group.
  bench.run(10_000);
  expect(bench.leader().propose('large').fate).toBe('overloaded');
  for (const follower of bench.followers()) follower.freeBytes = 2 * hostTuning.diskFullBytes;
  bench.run(200);
  bench.write('after');
  expect(bench.settle()).toEqual(['before', '-before', 'after']);
});
