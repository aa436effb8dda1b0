import { MessageKind, Prng, Reader } from '@flotilla/base';
import { hostTuning } from '@flotilla/host';
import type { LogStore, LogWrite } from '@flotilla/ports';
import { FrameKind, readRaftMessage } from '@flotilla/wire';
import { describe, expect, test, vi } from 'vitest';
import { Bench, type BenchStore } from './bench.ts';
import type { Sent } from './fake-links.ts';

const GROUP = { gid: 1, incarnation: 1 };

/** The hard state and log of group 1 on one store. */
class LogView {
  term = 0;
  vote = 0;
  /** Entry terms by index. */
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

/** Tracks which writes of group 1 the log store has reported as durable. */
class DurableView {
  #written: LogView | undefined;
  #durable: LogView | undefined;

  /** Wraps the log store that is passed to the host. */
  watch(inner: LogStore): LogStore {
    // A killed process may have completed writes whose callbacks never ran.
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

  /** Returns the violation that sending this frame now would cause, if any. */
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
      // A later term may have overwritten that index.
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
  test.each([1, 2, 3, 4])('no vote or acknowledgement is sent before it is durable (seed %i)', (seed) => {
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
  });

  test('a vote survives a power loss immediately after it is sent', () => {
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

describe('acknowledged writes', () => {
  test.each([11, 12, 13, 14, 15, 16])(
    'are present exactly once after random power losses (seed %i)',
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

  test('a leader with a slow disk commits through two followers but applies only durable entries', () => {
    const bench = new Bench().withLeader();
    const leader = bench.leader();
    leader.diskMs = 200;
    const line = leader.propose('a');
    bench.run(100);
    expect(leader.replica().raft.commitIndex).toBe(leader.replica().raft.lastIndex);
    expect(line.fate).toBe('open');
    bench.until(() => line.fate === 'applied');
  });

  test('proposals of a partitioned leader are reported as lost and never applied', () => {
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

describe('storage failures', () => {
  test('a failed log commit exits with code 70, and no frame is sent afterwards', () => {
    for (const who of ['leader', 'follower']) {
      const bench = new Bench().withLeader();
      const faulty = who === 'leader' ? bench.leader() : (bench.followers()[0] as BenchStore);
      faulty.log.failNextCommit();
      let after = 0;
      bench.wires.tap = (frame) => {
        // The links answer pings without the host, until the process exits.
        if (frame.from === faulty.id && faulty.fatal.length > 0 && frame.kind !== FrameKind.pong) after++;
        return true;
      };
      const line = bench.leader().propose('a');
      bench.until(() => faulty.fatal.length > 0);
      const transactions = faulty.state.pendingCommits;
      bench.run(5_000);
      expect(faulty.fatal).toHaveLength(1);
      expect(faulty.fatal[0]).toMatch(/^70 a log commit failed: /);
      expect(after).toBe(0);
      expect(faulty.state.pendingCommits).toBeLessThanOrEqual(transactions);
      if (who === 'leader') expect(line.fate).not.toBe('applied');
    }
  });

  test('a chunk that becomes durable after a log failure is not acknowledged', () => {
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

  test('when a state commit blocks entries for a second, writes are rejected until they are applied', () => {
    const bench = new Bench(3, { replayBytesMax: 10 }).withLeader();
    const leader = bench.leader();
    bench.createGroup(2, bench.places([leader.id]));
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

  test('a hung state commit transfers leadership after 20 s, repeatedly, and exits after 3 minutes', () => {
    const bench = new Bench().withLeader();
    const faulty = bench.leader();
    faulty.state.stall();
    faulty.propose('a');
    bench.run(19_000);
    expect(bench.leader()).toBe(faulty);
    bench.run(2_000);
    expect(bench.leader()).not.toBe(faulty);
    bench.leader().host.transferLeader(bench.leader().replica(), faulty.replica().raftId);
    bench.run(1_000);
    expect(faulty.leaderships).toEqual(['1.1 true', '1.1 false', '1.1 true', '1.1 false']);
    bench.run(157_000);
    expect(faulty.fatal).toEqual([]);
    bench.run(2_000);
    expect(faulty.fatal).toHaveLength(1);
    expect(faulty.fatal[0]).toMatch(/^70 a commit of the state has been pending for \d+ ms$/);
  });

  test('a hung log commit transfers leadership after 3 s and exits after 20 s', () => {
    const bench = new Bench().withLeader();
    const faulty = bench.leader();
    faulty.log.stall();
    faulty.propose('a');
    expect(bench.until(() => bench.leaderOf() !== faulty && bench.leaderOf() !== undefined)).toBeLessThan(
      3_300,
    );
    expect(faulty.fatal).toEqual([]);
    bench.write('b');
    bench.run(17_500);
    expect(faulty.fatal).toHaveLength(1);
    expect(faulty.fatal[0]).toMatch(/^70 a log commit has been pending for \d+ ms$/);
    faulty.crash();
    faulty.log.resume();
    faulty.start();
    expect(bench.settle()).toContain('b');
  });
});

test('a process survives a long suspension with commits pending', () => {
  const bench = new Bench(3).withLeader();
  const leader = bench.leader();
  bench.write('before');
  leader.state.stall();
  leader.propose('meanwhile');
  bench.run(100);
  // The clock advances while the process is suspended.
  leader.monoOffsetMs += 60_000;
  bench.run(1_000);
  leader.state.resume();
  bench.run(5_000);
  expect(leader.fatal).toEqual([]);
  expect(bench.settle()).toContain('meanwhile');
});

test('a follower with a nearly full disk accepts only space-freeing entries until space is available', () => {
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

  // The leader also limits retransmissions; the Raft core alone would resend at every heartbeat.
  let appends = 0;
  bench.wires.tap = ({ to, kind }) => {
    if (to === follower.id && kind === FrameKind.raft) appends++;
    return true;
  };
  const reads = vi.spyOn(bench.leader().log, 'entries');
  bench.run(10_000);
  expect(appends).toBeLessThanOrEqual(20);
  // The leader does not read entries that it does not send.
  expect(reads.mock.calls.length).toBeLessThanOrEqual(appends);

  follower.freeBytes = hostTuning.diskReserveBytes;
  bench.settle();
  expect(follower.lines()).toEqual(['before', '-before', 'large', '-large']);
});

test('while a majority of disks is full, the leader accepts and commits only space-freeing entries', () => {
  const bench = new Bench(3).withLeader();
  bench.write('before');
  bench.settle();
  for (const follower of bench.followers()) follower.freeBytes = hostTuning.diskFullBytes - 1;
  // The followers report it at their next tick.
  bench.run(200);
  expect(bench.leader().propose('large').fate).toBe('overloaded');
  bench.write('-before');
  expect(bench.settle()).toEqual(['before', '-before']);

  // A new leader also knows which disks are full.
  const old = bench.leader();
  old.crash();
  for (const store of bench.stores) store.freeBytes = 2 * hostTuning.diskFullBytes;
  old.freeBytes = hostTuning.diskFullBytes - 1;
  bench.run(200);
  old.start();
  bench.until(() => bench.leaderOf() !== undefined);
  const next = bench.leader();
  for (const store of bench.stores) store.freeBytes = store === next ? 1e12 : hostTuning.diskFullBytes - 1;
  // This still holds after the group has been idle for a long time.
  bench.run(10_000);
  expect(bench.leader().propose('large').fate).toBe('overloaded');
  for (const follower of bench.followers()) follower.freeBytes = 2 * hostTuning.diskFullBytes;
  bench.run(200);
  bench.write('after');
  expect(bench.settle()).toEqual(['before', '-before', 'after']);
});
