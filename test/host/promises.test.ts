import { EMPTY_BYTES, EntryKind, type Message, MessageKind, Writer } from '@flotilla/base';
import { FrameKind, writeRaftMessage, writeVoteRefusal } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { HostCluster, type HostStore } from './cluster.ts';

const GROUP = { gid: 1, incarnation: 1 };

function frame(cluster: HostCluster, from: HostStore, to: HostStore, change: Partial<Message>): void {
  const out = new Writer(64);
  writeRaftMessage(out, GROUP, {
    kind: MessageKind.app,
    from: from.replica().raftId,
    to: to.replica().raftId,
    term: to.replica().raft.term,
    logTerm: 0,
    index: 0,
    commit: 0,
    vote: 0,
    reject: false,
    rejectHint: 0,
    entries: [],
    snapshot: undefined,
    context: EMPTY_BYTES,
    responses: [],
    ...change,
  });
  cluster.wires.replay({ from: from.id, to: to.id, lane: 0, kind: FrameKind.raft, body: out.finish() });
  cluster.run(1);
}

/** Asserts that the old leader does not return the old value once a new leader has applied a write. */
function expectNoStaleRead(cluster: HostCluster, old: HostStore): void {
  for (let at = 0; at < 150; at++) {
    cluster.run(1);
    const next = cluster.stores.find((store) => store !== old && store.replica().isServing);
    if (next === undefined) continue;
    const line = next.propose('new');
    while (line.outcome === 'open') cluster.run(0.25);
    const look = old.look();
    cluster.run(0);
    expect(look.value).toBeUndefined();
    return;
  }
}

describe('the old leader serves no stale read for any partition timing', () => {
  test('when its followers disconnect one after the other', () => {
    for (let delay = 0; delay < 400; delay += 4) {
      const cluster = new HostCluster(3, {}, delay).withLeader();
      cluster.write('old');
      cluster.run(200);
      const leader = cluster.leader();
      const [one, two] = cluster.followers() as [HostStore, HostStore];
      cluster.wires.cut(leader.id, two.id);
      cluster.run(delay);
      cluster.wires.cut(leader.id, one.id);
      expectNoStaleRead(cluster, leader);
    }
  });

  test('when the remaining follower restarts and loses its lease promise', () => {
    for (let delay = 0; delay < 400; delay += 4) {
      const cluster = new HostCluster(3, {}, delay).withLeader();
      cluster.write('old');
      cluster.run(200);
      const leader = cluster.leader();
      const [one, two] = cluster.followers() as [HostStore, HostStore];
      cluster.wires.cut(leader.id, two.id);
      cluster.run(delay);
      cluster.wires.cut(leader.id, one.id);
      one.crash();
      one.start();
      expectNoStaleRead(cluster, leader);
    }
  });
});

describe('a vote request', () => {
  test('is refused with the remaining time during a lease promise, and does not change the term', () => {
    const cluster = new HostCluster().withLeader();
    const leader = cluster.leader();
    const [asked, candidate] = cluster.followers() as [HostStore, HostStore];
    cluster.run(100);
    const refusals: number[] = [];
    cluster.wires.tap = (sent) => {
      if (sent.kind === FrameKind.voteRefusal)
        refusals.push(new DataView(sent.body.buffer).getFloat64(20, true));
      return true;
    };
    const { term } = asked.replica().raft;
    for (const kind of [MessageKind.preVote, MessageKind.vote]) {
      frame(cluster, candidate, asked, { kind, term: term + 1, index: 1_000, logTerm: term });
    }
    expect(refusals).toHaveLength(2);
    for (const ms of refusals) {
      expect(ms).toBeGreaterThan(90);
      expect(ms).toBeLessThanOrEqual(150);
    }
    expect(asked.replica().raft.term).toBe(term);
    cluster.run(1_000);
    expect(cluster.leader()).toBe(leader);
  });

  test('sets no timer when refused with an invalid remaining time', () => {
    const cluster = new HostCluster().withLeader();
    cluster.leader().crash();
    const [one, two] = cluster.stores.filter((store) => store.isRunning) as [HostStore, HostStore];
    cluster.wires.silence(one.id, two.id);
    cluster.wires.silence(two.id, one.id);
    cluster.run(400);
    for (const remainingMs of [Number.NaN, -1]) {
      const out = new Writer(32);
      writeVoteRefusal(out, { group: GROUP, to: one.replica().raftId, remainingMs });
      cluster.wires.replay({
        from: two.id,
        to: one.id,
        lane: 0,
        kind: FrameKind.voteRefusal,
        body: out.finish(),
      });
      cluster.run(5);
      expect(one.replica().failover.campaignAt).toBeUndefined();
    }
  });
});

describe('messages that the host drops', () => {
  test('TimeoutNow of a later term starts no campaign', () => {
    const cluster = new HostCluster().withLeader();
    cluster.run(100);
    const leader = cluster.leader();
    const [from, to] = cluster.followers() as [HostStore, HostStore];
    const { term } = to.replica().raft;
    frame(cluster, from, to, { kind: MessageKind.timeoutNow, term: term + 1 });
    cluster.run(500);
    expect(cluster.leader()).toBe(leader);
    expect(to.replica().raft.term).toBe(term);
  });

  test('a forwarded proposal is not appended, because it bypassed timestamping and admission', () => {
    const cluster = new HostCluster().withLeader();
    const leader = cluster.leader();
    const from = cluster.followers()[0] as HostStore;
    const { lastIndex } = leader.replica().raft;
    const entries = [{ index: 0, term: 0, kind: EntryKind.normal, data: new Uint8Array(3) }];
    frame(cluster, from, leader, { kind: MessageKind.prop, term: 0, entries });
    cluster.run(100);
    expect(leader.replica().raft.lastIndex).toBe(lastIndex);
  });
});

test('the election timer of a follower does not advance until its lease promise expires', () => {
  const cluster = new HostCluster().withLeader();
  cluster.run(200);
  const follower = cluster.followers()[0] as HostStore;
  cluster.wires.silence(cluster.leader().id, follower.id);
  let ticksAtTheEnd = 0;
  for (let ms = 0; ms < 400; ms++) {
    const { promise, raft } = follower.replica();
    if (promise.holds(cluster.time.monoMs())) expect(raft.electionElapsed).toBe(0);
    ticksAtTheEnd = raft.electionElapsed;
    cluster.run(1);
  }
  expect(ticksAtTheEnd).toBeGreaterThan(2);
});
