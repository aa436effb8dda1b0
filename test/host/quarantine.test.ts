import { EMPTY_BYTES, type Message, MessageKind, type RaftId, Writer } from '@flotilla/base';
import { groupPrefix } from '@flotilla/host';
import { FrameKind, writeRaftMessage } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { Bench, type BenchStore } from './bench.ts';
import { POISON } from './journal.ts';

const GROUP = { gid: 1, incarnation: 1 };

function plainMessage(kind: MessageKind, from: RaftId, to: RaftId, term: number): Message {
  const numbers = { logTerm: 0, index: 0, commit: 0, vote: 0, rejectHint: 0 };
  const rest = { reject: false, entries: [], snapshot: undefined, context: EMPTY_BYTES, responses: [] };
  return { kind, from, to, term, ...numbers, ...rest };
}

function twoGroups(): Bench {
  const bench = new Bench().start();
  bench.createGroup(1);
  bench.createGroup(2);
  bench.until(() => bench.leaderOf(1) !== undefined && bench.leaderOf(2) !== undefined);
  for (const gid of [1, 2]) for (const text of ['a', 'b', 'c']) bench.write(text, gid);
  bench.settle(1);
  bench.settle(2);
  bench.run(100);
  return bench;
}

/** Asserts that the replica stays quarantined across a restart while both groups keep serving. */
function staysQuarantined(bench: Bench, faulty: BenchStore): void {
  bench.until(() => bench.leaderOf(1) !== undefined && bench.leaderOf(1) !== faulty);
  bench.write('after', 1);
  bench.write('after', 2);
  let framesSent = 0;
  bench.wires.tap = (frame) => {
    if (frame.from === faulty.id) framesSent++;
    return true;
  };
  bench.run(300);
  expect(framesSent).toBeGreaterThan(0);
  faulty.crash();
  faulty.start();
  bench.write('again', 1);
  bench.settle(2);
  expect(faulty.host.replica(1)).toBeUndefined();
  expect([...faulty.host.unopened()].map(({ group }) => group.gid)).toEqual([1]);
  expect(faulty.fatal).toEqual([]);
  let refused: string | undefined = 'not asked';
  faulty.host.create(GROUP, 1, bench.places(), (why) => {
    refused = why;
  });
  bench.run(10);
  expect(refused).toMatch(/never used again/);
}

describe('corruption quarantines only the affected replica', () => {
  test('when a message shows that the leader has lost acknowledged entries', () => {
    const bench = twoGroups();
    const faulty = bench.leader(1);
    const follower = bench.followers(1)[0] as BenchStore;
    const { raft, raftId } = faulty.replica(1);
    const out = new Writer();
    writeRaftMessage(out, GROUP, {
      ...plainMessage(MessageKind.appResp, follower.replica(1).raftId, raftId, raft.term),
      index: raft.lastIndex + 5,
    });
    bench.wires.replay({
      from: follower.id,
      to: faulty.id,
      lane: 0,
      kind: FrameKind.raft,
      body: out.finish(),
    });
    bench.run(10);
    expect(faulty.replica(1).broken).toMatch(/contradicts/);
    expect(faulty.replica(2).broken).toBeUndefined();
    staysQuarantined(bench, faulty);
  });

  test('when a read detects it on the leader', () => {
    const bench = twoGroups();
    const faulty = bench.leader(1);
    const { index } = faulty.replica(1).applied;
    faulty.state.corrupt(faulty.journal(1).keyOf(index));
    const open = faulty.propose('open', 1);
    const look = faulty.look(1);
    bench.run(0);
    expect(look.refusal).toEqual({ kind: 'not-leader' });
    expect(open.fate).not.toBe('open');
    expect(faulty.replica(1).isLeader).toBe(false);
    expect(faulty.leaderships.at(-1)).toMatch(/^1.* false$/);
    expect(faulty.replica(2).broken).toBeUndefined();
    staysQuarantined(bench, faulty);
  });

  test('when a proposal detects it in entries that a follower lacks; the proposal fails and is released', () => {
    const bench = twoGroups();
    const faulty = bench.leader(1);
    const behind = bench.followers(1)[0] as BenchStore;
    bench.wires.silence(faulty.id, behind.id);
    bench.write('missed', 1);
    bench.run(100);
    const { raft } = faulty.replica(1);
    faulty.log.corrupt(GROUP, raft.lastIndex);
    raft.reportUnreachable(behind.replica(1).raftId);
    const open = faulty.propose('open', 1);
    bench.run(0);
    expect(faulty.replica(1).broken).toMatch(/checksum/);
    expect([open.fate, faulty.host.figures().uncommittedBytes]).toEqual(['lost', 0]);
  });

  test('when a confirmed read detects it on a follower; every read gets a response', () => {
    const bench = twoGroups();
    const faulty = bench.followers(1)[0] as BenchStore;
    faulty.state.corrupt(faulty.journal(1).keyOf(faulty.replica(1).applied.index));
    const looks = [faulty.look(1), faulty.look(1)];
    bench.run(50);
    for (const look of looks) expect(look.refusal).toEqual({ kind: 'not-leader' });
    expect(faulty.replica(1).broken).toMatch(/checksum/);
    // The replica will miss the next election, so its last known leader would be a misleading hint.
    expect(faulty.replica(1).leaderStore()).toBeUndefined();
    staysQuarantined(bench, faulty);
  });

  test('when a stale read detects it outside a turn', () => {
    const bench = twoGroups();
    const faulty = bench.followers(1)[0] as BenchStore;
    faulty.state.corrupt(faulty.journal(1).keyOf(faulty.replica(1).applied.index));
    faulty.host.attempt(faulty.replica(1), () => void faulty.journal(1).last);
    expect(faulty.replica(1).broken).toMatch(/checksum/);
    staysQuarantined(bench, faulty);
  });

  test('when a log entry is corrupt; the replica neither votes nor leads', () => {
    const bench = twoGroups();
    const faulty = bench.followers(1)[0] as BenchStore;
    const { last } = faulty.log.span(GROUP);
    faulty.log.corrupt(GROUP, last);
    faulty.crash();
    faulty.start();
    bench.run(500);
    expect(faulty.host.replica(1)).toBeUndefined();
    bench.leader(1).crash();
    bench.run(5_000);
    // Two of three replicas are unavailable. No candidate may win with the corrupt replica's vote.
    expect(bench.leaderOf(1)).toBeUndefined();
  });

  test('when the whole log of a running replica becomes unreadable', () => {
    for (const who of ['leader', 'follower']) {
      const bench = twoGroups();
      const faulty = who === 'leader' ? bench.leader(1) : (bench.followers(1)[0] as BenchStore);
      faulty.log.corrupt(GROUP);
      bench.leader(1).propose('next', 1);
      bench.run(4_000);
      if (faulty.fatal.length === 0) expect(faulty.host.replica(1)?.broken).toMatch(/checksum/);
      else {
        // The log write failed, so the process exits and detects the corruption on restart.
        faulty.crash();
        faulty.start();
      }
      bench.run(3_000);
      bench.until(() => bench.leaderOf(1) !== undefined && bench.leaderOf(1) !== faulty);
      bench.write('after', 1);
      expect(bench.leaderOf(2)).toBeDefined();
    }
  });

  test('when a campaign or transfer reads a corrupt log', () => {
    const bench = twoGroups();
    const faulty = bench.leader(1);
    const target = bench.followers(1)[0] as BenchStore;
    faulty.log.corrupt(GROUP);
    faulty.host.transferLeader(faulty.replica(1), target.replica(1).raftId);
    bench.run(5_000);
    bench.until(() => bench.leaderOf(1) !== undefined && bench.leaderOf(1) !== faulty, 5_000);
    expect(bench.leaderOf(2)).toBeDefined();
  });

  test('when apply detects it with the replay budget exhausted; other groups get the budget', () => {
    const bench = new Bench(3, { replayBytesMax: 100 }).start();
    bench.createGroup(1);
    bench.createGroup(2);
    bench.until(() => bench.leaderOf(1) !== undefined && bench.leaderOf(2) !== undefined);
    bench.run(100);
    const faulty = bench.leader(1);
    for (const text of ['x'.repeat(200), POISON]) faulty.propose(text, 1);
    bench.until(() => bench.stores.every((store) => store.replica(1).broken !== undefined));
    bench.write('after', 2);
  });

  test('when a snapshot sender detects it; the follower gets a snapshot from another replica', () => {
    const bench = new Bench(3, { logKeepBytes: 2_000, snapshotSilenceMs: 2_000 }).withLeader();
    bench.settle();
    const away = bench.followers()[0] as BenchStore;
    away.crash();
    for (let at = 0; at < 20; at++) bench.write(`line ${at} ${'x'.repeat(1_000)}`);
    bench.run(100);
    const faulty = bench.leader();
    faulty.state.corrupt(faulty.journal().keyOf(8));
    away.start();
    bench.until(() => faulty.replica().broken !== undefined);
    bench.until(() => bench.leaderOf() !== undefined && bench.leaderOf() !== faulty);
    bench.until(() => away.replica().applied.index === bench.leader().replica().applied.index);
    expect(away.lines()).toEqual(bench.leader().lines());
    expect(faulty.fatal).toEqual([]);
  });
});

describe('a replica', () => {
  test('cannot be created twice or overwritten by another incarnation of its group', () => {
    const bench = new Bench().withLeader();
    const store = bench.store('s1');
    const create = (incarnation: number): string | undefined => {
      let refused: string | undefined;
      store.host.create({ gid: 1, incarnation }, 1, bench.places(), (why) => {
        refused = why;
      });
      bench.run(10);
      return refused;
    };
    expect(create(1)).toMatch(/never used again/);
    expect(create(2)).toMatch(/must be removed before/);
    expect(store.replica().group.incarnation).toBe(1);
  });

  test('whose initial state is corrupt is quarantined, and its store keeps running', () => {
    const bench = new Bench().start();
    const store = bench.store('s1');
    store.diskMs = 10;
    let refused: string | undefined;
    store.host.create(GROUP, 1, bench.places(), (why) => {
      refused = why;
    });
    // The state is durable, but the log record that refers to it is not.
    bench.run(15);
    const keys: Uint8Array[] = [];
    store.state.scan(groupPrefix(GROUP), undefined, (key) => {
      keys.push(key.slice());
      return true;
    });
    expect(keys.length).toBeGreaterThan(0);
    for (const key of keys) store.state.corrupt(key);
    bench.run(50);
    expect(refused).toMatch(/corrupt immediately after creation/);
    expect([...store.host.unopened()].map(({ group }) => group.gid)).toEqual([1]);
    expect(store.fatal).toEqual([]);
  });

  test('is ignored after its store restarts with another incarnation', () => {
    const bench = new Bench().withLeader();
    const leader = bench.leader();
    const impostor = bench.followers()[0] as BenchStore;
    impostor.crash();
    impostor.incarnation = `${impostor.id}-2`;
    impostor.start();
    bench.run(100);
    const commit = leader.replica().raft.commitIndex;
    bench
      .followers()
      .find((store) => store !== impostor)
      ?.crash();
    const line = leader.propose('a');
    bench.run(500);
    expect(leader.replica().raft.commitIndex).toBe(commit);
    expect(line.fate).not.toBe('applied');
  });

  test('survives malformed peer frames of every kind', () => {
    const bench = new Bench().withLeader();
    const [from, to] = [bench.stores[0] as BenchStore, bench.stores[1] as BenchStore];
    for (let kind = 0; kind < 256; kind++) {
      for (const body of [new Uint8Array(0), new Uint8Array(7).fill(255), new Uint8Array(300).fill(kind)]) {
        bench.wires.replay({ from: from.id, to: to.id, lane: 0, kind, body });
      }
    }
    bench.run(100);
    bench.write('a');
    expect(bench.settle()).toEqual(['a']);
    expect(to.fatal).toEqual([]);
  });
});
