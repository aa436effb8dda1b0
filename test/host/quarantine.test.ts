import { EMPTY_BYTES, type Message, MessageKind, type RaftId, Writer } from '@flotilla/base';
import { groupPrefix } from '@flotilla/host';
import { FrameKind, writeRaftMessage } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { HostCluster, type HostStore } from './cluster.ts';
import { POISON } from './journal.ts';

const GROUP = { gid: 1, incarnation: 1 };

function plainMessage(kind: MessageKind, from: RaftId, to: RaftId, term: number): Message {
  const numbers = { logTerm: 0, index: 0, commit: 0, vote: 0, rejectHint: 0 };
  const rest = { reject: false, entries: [], snapshot: undefined, context: EMPTY_BYTES, responses: [] };
  return { kind, from, to, term, ...numbers, ...rest };
}

function twoGroups(): HostCluster {
  const cluster = new HostCluster().start();
  cluster.createGroup(1);
  cluster.createGroup(2);
  cluster.until(() => cluster.leaderOf(1) !== undefined && cluster.leaderOf(2) !== undefined);
  for (const gid of [1, 2]) for (const text of ['a', 'b', 'c']) cluster.write(text, gid);
  cluster.settle(1);
  cluster.settle(2);
  cluster.run(100);
  return cluster;
}

/** Asserts that the replica stays quarantined across a restart while both groups keep serving. */
function staysQuarantined(cluster: HostCluster, faulty: HostStore): void {
  cluster.until(() => cluster.leaderOf(1) !== undefined && cluster.leaderOf(1) !== faulty);
  cluster.write('after', 1);
  cluster.write('after', 2);
  let framesSent = 0;
  cluster.wires.tap = (frame) => {
    if (frame.from === faulty.id) framesSent++;
    return true;
  };
  cluster.run(300);
  expect(framesSent).toBeGreaterThan(0);
  faulty.crash();
  faulty.start();
  cluster.write('again', 1);
  cluster.settle(2);
  expect(faulty.host.replica(1)).toBeUndefined();
  expect([...faulty.host.unopened()].map(({ group }) => group.gid)).toEqual([1]);
  expect(faulty.fatal).toEqual([]);
  let refused: string | undefined = 'not asked';
  faulty.host.create(GROUP, 1, cluster.places(), (why) => {
    refused = why;
  });
  cluster.run(10);
  expect(refused).toMatch(/never used again/);
}

describe('corruption quarantines only the affected replica', () => {
  test('when a message shows that the leader has lost acknowledged entries', () => {
    const cluster = twoGroups();
    const faulty = cluster.leader(1);
    const follower = cluster.followers(1)[0] as HostStore;
    const { raft, raftId } = faulty.replica(1);
    const out = new Writer();
    writeRaftMessage(out, GROUP, {
      ...plainMessage(MessageKind.appResp, follower.replica(1).raftId, raftId, raft.term),
      index: raft.lastIndex + 5,
    });
    cluster.wires.replay({
      from: follower.id,
      to: faulty.id,
      lane: 0,
      kind: FrameKind.raft,
      body: out.finish(),
    });
    cluster.run(10);
    expect(faulty.replica(1).broken).toMatch(/contradicts/);
    expect(faulty.replica(2).broken).toBeUndefined();
    staysQuarantined(cluster, faulty);
  });

  test('when a read detects it on the leader', () => {
    const cluster = twoGroups();
    const faulty = cluster.leader(1);
    const { index } = faulty.replica(1).applied;
    faulty.state.corrupt(faulty.journal(1).keyOf(index));
    const open = faulty.propose('open', 1);
    const look = faulty.look(1);
    cluster.run(10);
    expect(look.refusal).toEqual({ kind: 'not-leader' });
    expect(open.outcome).not.toBe('open');
    expect(faulty.replica(1).isLeader).toBe(false);
    expect(faulty.leaderships.at(-1)).toMatch(/^1.* false$/);
    expect(faulty.replica(2).broken).toBeUndefined();
    staysQuarantined(cluster, faulty);
  });

  test('when a proposal detects it in entries that a follower lacks; the proposal fails and is released', () => {
    const cluster = twoGroups();
    const faulty = cluster.leader(1);
    const behind = cluster.followers(1)[0] as HostStore;
    cluster.wires.silence(faulty.id, behind.id);
    cluster.write('missed', 1);
    cluster.run(100);
    const { raft } = faulty.replica(1);
    faulty.log.corrupt(GROUP, raft.lastIndex);
    raft.reportUnreachable(behind.replica(1).raftId);
    const open = faulty.propose('open', 1);
    cluster.run(0);
    expect(faulty.replica(1).broken).toMatch(/checksum/);
    expect([open.outcome, faulty.host.stats().uncommittedBytes]).toEqual(['lost', 0]);
  });

  test('when a confirmed read detects it on a follower; every read gets a response', () => {
    const cluster = twoGroups();
    const faulty = cluster.followers(1)[0] as HostStore;
    faulty.state.corrupt(faulty.journal(1).keyOf(faulty.replica(1).applied.index));
    const looks = [faulty.look(1), faulty.look(1)];
    cluster.run(50);
    for (const look of looks) expect(look.refusal).toEqual({ kind: 'not-leader' });
    expect(faulty.replica(1).broken).toMatch(/checksum/);
    // The replica will miss the next election, so its last known leader would be a misleading hint.
    expect(faulty.replica(1).leaderStore()).toBeUndefined();
    staysQuarantined(cluster, faulty);
  });

  test('when a stale read detects it outside a turn', () => {
    const cluster = twoGroups();
    const faulty = cluster.followers(1)[0] as HostStore;
    faulty.state.corrupt(faulty.journal(1).keyOf(faulty.replica(1).applied.index));
    faulty.host.attempt(faulty.replica(1), () => void faulty.journal(1).last);
    expect(faulty.replica(1).broken).toMatch(/checksum/);
    staysQuarantined(cluster, faulty);
  });

  test('when a log entry is corrupt; the replica neither votes nor leads', () => {
    const cluster = twoGroups();
    const faulty = cluster.followers(1)[0] as HostStore;
    const { last } = faulty.log.span(GROUP);
    faulty.log.corrupt(GROUP, last);
    faulty.crash();
    faulty.start();
    cluster.run(500);
    expect(faulty.host.replica(1)).toBeUndefined();
    cluster.leader(1).crash();
    cluster.run(5_000);
    // Two of three replicas are unavailable. No candidate may win with the corrupt replica's vote.
    expect(cluster.leaderOf(1)).toBeUndefined();
  });

  test('when the whole log of a running replica becomes unreadable', () => {
    for (const who of ['leader', 'follower']) {
      const cluster = twoGroups();
      const faulty = who === 'leader' ? cluster.leader(1) : (cluster.followers(1)[0] as HostStore);
      faulty.log.corrupt(GROUP);
      cluster.leader(1).propose('next', 1);
      cluster.run(4_000);
      if (faulty.fatal.length === 0) expect(faulty.host.replica(1)?.broken).toMatch(/checksum/);
      else {
        // The log write failed, so the process exits and detects the corruption on restart.
        faulty.crash();
        faulty.start();
      }
      cluster.run(3_000);
      cluster.until(() => cluster.leaderOf(1) !== undefined && cluster.leaderOf(1) !== faulty);
      cluster.write('after', 1);
      expect(cluster.leaderOf(2)).toBeDefined();
    }
  });

  test('when a campaign or transfer reads a corrupt log', () => {
    const cluster = twoGroups();
    const faulty = cluster.leader(1);
    const target = cluster.followers(1)[0] as HostStore;
    faulty.log.corrupt(GROUP);
    faulty.host.transferLeader(faulty.replica(1), target.replica(1).raftId);
    cluster.run(5_000);
    cluster.until(() => cluster.leaderOf(1) !== undefined && cluster.leaderOf(1) !== faulty, 5_000);
    expect(cluster.leaderOf(2)).toBeDefined();
  });

  test('when apply detects it with the replay budget exhausted; other groups get the budget', () => {
    const cluster = new HostCluster(3, { replayBytesMax: 100 }).start();
    cluster.createGroup(1);
    cluster.createGroup(2);
    cluster.until(() => cluster.leaderOf(1) !== undefined && cluster.leaderOf(2) !== undefined);
    cluster.run(100);
    const faulty = cluster.leader(1);
    for (const text of ['x'.repeat(200), POISON]) faulty.propose(text, 1);
    cluster.until(() => cluster.stores.every((store) => store.replica(1).broken !== undefined));
    cluster.write('after', 2);
  });

  test('when a snapshot sender detects it; the follower gets a snapshot from another replica', () => {
    const cluster = new HostCluster(3, { logKeepBytes: 2_000, snapshotSilenceMs: 2_000 }).withLeader();
    cluster.settle();
    const away = cluster.followers()[0] as HostStore;
    away.crash();
    for (let at = 0; at < 20; at++) cluster.write(`line ${at} ${'x'.repeat(1_000)}`);
    cluster.run(100);
    const faulty = cluster.leader();
    faulty.state.corrupt(faulty.journal().keyOf(8));
    away.start();
    cluster.until(() => faulty.replica().broken !== undefined);
    cluster.until(() => cluster.leaderOf() !== undefined && cluster.leaderOf() !== faulty);
    cluster.until(() => away.replica().applied.index === cluster.leader().replica().applied.index);
    expect(away.lines()).toEqual(cluster.leader().lines());
    expect(faulty.fatal).toEqual([]);
  });
});

describe('a replica', () => {
  test('cannot be created twice or overwritten by another incarnation of its group', () => {
    const cluster = new HostCluster().withLeader();
    const store = cluster.store('s1');
    const create = (incarnation: number): string | undefined => {
      let refused: string | undefined;
      store.host.create({ gid: 1, incarnation }, 1, cluster.places(), (why) => {
        refused = why;
      });
      cluster.run(10);
      return refused;
    };
    expect(create(1)).toMatch(/never used again/);
    expect(create(2)).toMatch(/must be removed before/);
    expect(store.replica().group.incarnation).toBe(1);
  });

  test('whose initial state is corrupt is quarantined, and its store keeps running', () => {
    const cluster = new HostCluster().start();
    const store = cluster.store('s1');
    store.diskMs = 10;
    let refused: string | undefined;
    store.host.create(GROUP, 1, cluster.places(), (why) => {
      refused = why;
    });
    // The state is durable, but the log record that refers to it is not.
    cluster.run(15);
    const keys: Uint8Array[] = [];
    store.state.scan(groupPrefix(GROUP), undefined, (key) => {
      keys.push(key.slice());
      return true;
    });
    expect(keys.length).toBeGreaterThan(0);
    for (const key of keys) store.state.corrupt(key);
    cluster.run(50);
    expect(refused).toMatch(/corrupt immediately after creation/);
    expect([...store.host.unopened()].map(({ group }) => group.gid)).toEqual([1]);
    expect(store.fatal).toEqual([]);
  });

  test('is ignored after its store restarts with another incarnation', () => {
    const cluster = new HostCluster().withLeader();
    const leader = cluster.leader();
    const impostor = cluster.followers()[0] as HostStore;
    impostor.crash();
    impostor.incarnation = `${impostor.id}-2`;
    impostor.start();
    cluster.run(100);
    const commit = leader.replica().raft.commitIndex;
    cluster
      .followers()
      .find((store) => store !== impostor)
      ?.crash();
    const line = leader.propose('a');
    cluster.run(500);
    expect(leader.replica().raft.commitIndex).toBe(commit);
    expect(line.outcome).not.toBe('applied');
  });

  test('survives malformed peer frames of every kind', () => {
    const cluster = new HostCluster().withLeader();
    const [from, to] = [cluster.stores[0] as HostStore, cluster.stores[1] as HostStore];
    for (let kind = 0; kind < 256; kind++) {
      for (const body of [new Uint8Array(0), new Uint8Array(7).fill(255), new Uint8Array(300).fill(kind)]) {
        cluster.wires.replay({ from: from.id, to: to.id, lane: 0, kind, body });
      }
    }
    cluster.run(100);
    cluster.write('a');
    expect(cluster.settle()).toEqual(['a']);
    expect(to.fatal).toEqual([]);
  });
});
