import { MessageKind, Prng, Reader } from '@flotilla/base';
import { hostTuning } from '@flotilla/host';
import type { LogStore, LogWrite } from '@flotilla/ports';
import { FrameKind, readRaftMessage } from '@flotilla/wire';
import { describe, expect, test, vi } from 'vitest';
import { HostCluster, type HostStore } from './cluster.ts';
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

function watched(cluster: HostCluster): { problems: string[]; answers: () => number } {
  const problems: string[] = [];
  let answers = 0;
  const views = new Map(cluster.stores.map((store) => [store.id, new DurableView()]));
  for (const store of cluster.stores) {
    store.hooks = { logStore: (inner) => (views.get(store.id) as DurableView).watch(inner) };
  }
  cluster.wires.tap = (frame) => {
    const problem = views.get(frame.from)?.problemOf(frame);
    if (problem !== undefined) problems.push(`${frame.from}: ${problem}`);
    if (frame.kind === FrameKind.raft) answers++;
    return true;
  };
  return { problems, answers: () => answers };
}

describe('persist before send', () => {
  test.each([1, 2, 3, 4])('no vote or acknowledgement is sent before it is durable (seed %i)', (seed) => {
    const cluster = new HostCluster(3, {}, seed);
    const { problems, answers } = watched(cluster);
    const random = new Prng(seed).fork('disk');
    for (const store of cluster.stores) store.diskMs = 1 + random.below(20);
    cluster.withLeader();
    for (let round = 0; round < 12; round++) {
      for (let at = 0; at < 5; at++) {
        cluster.leaderOf()?.propose(`${round} ${at}`);
        cluster.run(random.below(10));
      }
      const victim = cluster.stores[random.below(3)] as HostStore;
      victim.crash();
      cluster.run(random.below(600));
      victim.start();
      cluster.until(() => cluster.leaderOf() !== undefined);
    }
    cluster.settle();
    expect(answers()).toBeGreaterThan(100);
    expect(problems).toEqual([]);
  });

  test('a vote survives a power loss immediately after it is sent', () => {
    const cluster = new HostCluster();
    const { problems } = watched(cluster);
    cluster.withLeader();
    const old = cluster.leader();
    const [one, two] = cluster.followers() as [HostStore, HostStore];
    const before = cluster.wires.tap;
    const votes = new Map<string, Set<number>>();
    cluster.wires.tap = (frame) => {
      if (frame.kind === FrameKind.raft) {
        const { message } = readRaftMessage(new Reader(frame.body));
        if (message.kind === MessageKind.voteResp && !message.reject) {
          const key = `${frame.from} ${message.term}`;
          votes.set(key, (votes.get(key) ?? new Set()).add(message.to));
          cluster.time.set(0, () => {
            const voter = cluster.store(frame.from);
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
    cluster.run(3_000);
    expect(votes.size).toBeGreaterThan(0);
    for (const given of votes.values()) expect(given.size).toBe(1);
    cluster.wires.tap = before;
    cluster.until(() => cluster.leaderOf() !== undefined);
    expect([one, two]).toContain(cluster.leader());
    expect(problems).toEqual([]);
  });
});

describe('acknowledged writes', () => {
  test.each([11, 12, 13, 14, 15, 16])(
    'are present exactly once after random power losses (seed %i)',
    (seed) => {
      const cluster = new HostCluster(3, { logKeepBytes: 400 }, seed).withLeader();
      const random = new Prng(seed);
      const applied: string[] = [];
      const lines: { readonly text: string; readonly outcome: string }[] = [];
      for (let round = 0; round < 15; round++) {
        for (let at = 0; at < 8; at++) {
          const leader = cluster.leaderOf();
          if (leader !== undefined) lines.push(leader.propose(`${round}-${at}`));
          cluster.run(random.below(3));
        }
        for (const line of lines.splice(0)) if (line.outcome === 'applied') applied.push(line.text);
        const all = random.below(3) === 0;
        const victims = all ? cluster.stores : [cluster.stores[random.below(3)] as HostStore];
        for (const victim of victims) victim.powerCut((pending) => random.below(pending + 1));
        cluster.run(random.below(400));
        for (const victim of victims) victim.start();
        cluster.until(() => cluster.leaderOf() !== undefined);
      }
      const found = cluster.settle();
      expect(applied.length).toBeGreaterThan(20);
      expect(found.filter((line) => applied.includes(line))).toEqual(applied);
      expect(new Set(found).size).toBe(found.length);
      for (const store of cluster.stores) expect(store.lines()).toEqual(found);
    },
  );

  test('proposals of a partitioned leader are reported as lost and never applied', () => {
    const cluster = new HostCluster().withLeader();
    const old = cluster.leader();
    cluster.wires.isolate(old.id);
    const lost = old.propose('lost');
    cluster.run(1);
    cluster.until(() => cluster.stores.some((store) => store !== old && store.replica().isServing));
    const next = cluster.stores.find((store) => store !== old && store.replica().isServing) as HostStore;
    const kept = next.propose('kept');
    cluster.until(() => kept.outcome === 'applied');
    cluster.until(() => lost.outcome !== 'open');
    expect(lost.outcome).toBe('lost');
    cluster.wires.heal();
    expect(cluster.settle()).toEqual(['kept']);
    expect(old.lines()).toEqual(['kept']);
    expect(old.propose('no').outcome).toBe('not-leader');
  });
});

describe('storage failures', () => {
  test('a failed log commit exits with code 70, and no frame is sent afterwards', () => {
    for (const who of ['leader', 'follower']) {
      const cluster = new HostCluster().withLeader();
      const faulty = who === 'leader' ? cluster.leader() : (cluster.followers()[0] as HostStore);
      faulty.log.failNextCommit();
      let after = 0;
      cluster.wires.tap = (frame) => {
        // The links answer pings without the host, until the process exits.
        if (frame.from === faulty.id && faulty.fatal.length > 0 && frame.kind !== FrameKind.pong) after++;
        return true;
      };
      const line = cluster.leader().propose('a');
      cluster.until(() => faulty.fatal.length > 0);
      const transactions = faulty.state.pendingCommits;
      cluster.run(5_000);
      expect(faulty.fatal).toHaveLength(1);
      expect(faulty.fatal[0]).toMatch(/^70 a log commit failed: /);
      expect(after).toBe(0);
      expect(faulty.state.pendingCommits).toBeLessThanOrEqual(transactions);
      if (who === 'leader') expect(line.outcome).not.toBe('applied');
    }
  });

  test('a chunk that becomes durable after a log failure is not acknowledged', () => {
    const cluster = new HostCluster(3, { logKeepBytes: 2_000 }).withLeader();
    cluster.settle();
    const away = cluster.followers()[0] as HostStore;
    away.crash();
    for (let at = 0; at < 20; at++) cluster.write(`line ${at} ${'x'.repeat(1_000)}`);
    cluster.run(50);
    away.diskMs = 5;
    away.start();
    cluster.until(() => away.events.some((event) => event.startsWith('snapshot-receive')));
    let after = 0;
    cluster.wires.tap = (frame) => {
      if (frame.from === away.id && away.fatal.length > 0) after++;
      return true;
    };
    cluster.until(() => away.state.pendingCommits > 0);
    away.log.failNextCommit();
    away.host.create(
      { gid: 9, incarnation: 1 },
      1,
      [{ raftId: 1, storeId: away.id, storeIncarnation: 'x' }],
      () => {},
    );
    cluster.run(1_000);
    expect(away.fatal).toHaveLength(1);
    expect(after).toBe(0);
  });

  test('when a state commit blocks entries for a second, writes are rejected until they are applied', () => {
    const cluster = new HostCluster(3, { replayBytesMax: 10 }).withLeader();
    const leader = cluster.leader();
    cluster.createGroup(2, cluster.places([leader.id]));
    cluster.until(() => cluster.leaderOf(2) !== undefined);
    leader.state.stall();
    cluster.write('more than there is room for');
    const waiting = [leader.propose('a')];
    cluster.run(950);
    waiting.push(leader.propose('b'));
    cluster.run(200);
    expect(leader.propose('c')).toMatchObject({ outcome: 'overloaded' });
    waiting.push(leader.propose('of a group that has not waited', 2));
    leader.state.resume();
    cluster.until(() => waiting.every(({ outcome }) => outcome === 'applied'));
    cluster.write('d');
  });

  test('a hung state commit transfers leadership after 20 s, repeatedly, and exits after 3 minutes', () => {
    const cluster = new HostCluster().withLeader();
    const faulty = cluster.leader();
    faulty.state.stall();
    faulty.propose('a');
    cluster.run(19_000);
    expect(cluster.leader()).toBe(faulty);
    cluster.run(2_000);
    expect(cluster.leader()).not.toBe(faulty);
    cluster.leader().host.transferLeader(cluster.leader().replica(), faulty.replica().raftId);
    cluster.run(1_000);
    expect(faulty.leaderships).toEqual(['1.1 true', '1.1 false', '1.1 true', '1.1 false']);
    cluster.run(157_000);
    expect(faulty.fatal).toEqual([]);
    cluster.run(2_000);
    expect(faulty.fatal).toHaveLength(1);
    expect(faulty.fatal[0]).toMatch(/^70 a commit of the state has been pending for \d+ ms$/);
  });

  test('a hung log commit transfers leadership after 2 s and exits after 20 s', () => {
    const cluster = new HostCluster().withLeader();
    const faulty = cluster.leader();
    faulty.log.stall();
    faulty.propose('a');
    expect(
      cluster.until(() => cluster.leaderOf() !== faulty && cluster.leaderOf() !== undefined),
    ).toBeLessThan(2_300);
    expect(faulty.fatal).toEqual([]);
    cluster.write('b');
    cluster.run(18_500);
    expect(faulty.fatal).toHaveLength(1);
    expect(faulty.fatal[0]).toMatch(/^70 a log commit has been pending for \d+ ms$/);
    faulty.crash();
    faulty.log.resume();
    faulty.start();
    expect(cluster.settle()).toContain('b');
  });
});

test('a process survives a long suspension with commits pending', () => {
  const cluster = new HostCluster(3).withLeader();
  const leader = cluster.leader();
  cluster.write('before');
  leader.state.stall();
  leader.propose('meanwhile');
  cluster.run(100);
  // The clock advances while the process is suspended.
  leader.monoOffsetMs += 60_000;
  cluster.run(1_000);
  leader.state.resume();
  cluster.run(5_000);
  expect(leader.fatal).toEqual([]);
  expect(cluster.settle()).toContain('meanwhile');
});

test('a follower with a nearly full disk accepts only space-freeing entries until space is available', () => {
  const cluster = new HostCluster(3).withLeader();
  const [follower] = cluster.followers() as [HostStore];
  cluster.write('before');
  cluster.settle();
  follower.freeBytes = hostTuning.diskReserveBytes - 1;
  cluster.write('-before');
  expect(cluster.settle()).toEqual(['before', '-before']);

  cluster.write('large');
  cluster.write('-large');
  cluster.run(5_000);
  expect(follower.log.span(GROUP).last).toBe(cluster.leader().log.span(GROUP).last - 2);
  expect(follower.replica().raft.leaderId).toBe(cluster.leader().replica().raftId);

  // The leader also limits retransmissions; the Raft core alone would resend at every heartbeat.
  let appends = 0;
  cluster.wires.tap = ({ to, kind }) => {
    if (to === follower.id && kind === FrameKind.raft) appends++;
    return true;
  };
  const reads = vi.spyOn(cluster.leader().log, 'entries');
  cluster.run(10_000);
  expect(appends).toBeLessThanOrEqual(20);
  // The leader does not read entries that it does not send.
  expect(reads.mock.calls.length).toBeLessThanOrEqual(appends);

  follower.freeBytes = hostTuning.diskReserveBytes;
  cluster.settle();
  expect(follower.lines()).toEqual(['before', '-before', 'large', '-large']);
});

test('while a majority of disks is full, the leader accepts and commits only space-freeing entries', () => {
  const cluster = new HostCluster(3).withLeader();
  cluster.write('before');
  cluster.settle();
  for (const follower of cluster.followers()) follower.freeBytes = hostTuning.diskFullBytes - 1;
  // The followers report it at their next tick.
  cluster.run(200);
  expect(cluster.leader().propose('large').outcome).toBe('overloaded');
  cluster.write('-before');
  expect(cluster.settle()).toEqual(['before', '-before']);

  // A new leader also knows which disks are full.
  const old = cluster.leader();
  old.crash();
  for (const store of cluster.stores) store.freeBytes = 2 * hostTuning.diskFullBytes;
  old.freeBytes = hostTuning.diskFullBytes - 1;
  cluster.run(200);
  old.start();
  cluster.until(() => cluster.leaderOf() !== undefined);
  const next = cluster.leader();
  for (const store of cluster.stores) store.freeBytes = store === next ? 1e12 : hostTuning.diskFullBytes - 1;
  // This still holds after the group has been idle for a long time.
  cluster.run(10_000);
  expect(cluster.leader().propose('large').outcome).toBe('overloaded');
  for (const follower of cluster.followers()) follower.freeBytes = 2 * hostTuning.diskFullBytes;
  cluster.run(200);
  cluster.write('after');
  expect(cluster.settle()).toEqual(['before', '-before', 'after']);
});

test.each([
  ['log', 20_000, /^70 a log commit has been pending/],
  ['state', 180_000, /^70 a commit of the state has been pending/],
] as const)('an idle store exits if its %s hangs while it creates a replica', (disk, limitMs, reason) => {
  const cluster = new HostCluster().withLeader();
  const faulty = cluster.followers()[0] as HostStore;
  cluster.run(5_000);
  faulty[disk].stall();
  faulty.host.create({ gid: 9, incarnation: 1 }, 1, cluster.places(), () => {});
  cluster.run(limitMs / 2);
  // A later commit does not restart the time.
  cluster.leader().propose('a');
  cluster.run(limitMs / 2 - 1_000);
  expect(faulty.fatal).toEqual([]);
  cluster.run(2_000);
  expect(faulty.fatal).toEqual([expect.stringMatching(reason)]);
});
