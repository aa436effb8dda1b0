import { CorruptionError, EntryKind, type Message, MessageKind, Prng } from '@flotilla/base';
import type { LogStore, PeerLinks } from '@flotilla/ports';
import { FrameKind } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { FreeSpace } from './disk/free-space.ts';
import { makeLogWrite } from './loop/log-write.ts';
import { Inbox } from './messaging/inbox.ts';
import { ReadQueue } from './read/read-queue.ts';
import {
  brokenKey,
  decodeMeta,
  generationOf,
  generationPrefix,
  groupPrefix,
  MetaEncoder,
  machinePrefix,
  metaKey,
} from './replica/layout.ts';
import type { Replica } from './replica/replica.ts';
import type { ReadBatch } from './replica/state-machine.ts';
import { plainMessage } from './replication/heartbeats.ts';
import { checkAdmission } from './replication/write-throttle.ts';
import { SnapshotStaging } from './snapshot/staging.ts';
import { checkTuning, hostTuning, wanTuning } from './tuning.ts';

const GROUP = { gid: 7, incarnation: 2 ** 40 + 5 };
const CONF = { voters: [1, 2, 3], votersOutgoing: [], learners: [4], learnersNext: [], autoLeave: false };

describe('admission', () => {
  const spaceOf = (freeBytes: number): FreeSpace =>
    new FreeSpace({ freeBytes: () => freeBytes }, {} as PeerLinks, hostTuning, () => 0);
  const room = spaceOf(hostTuning.diskFullBytes);
  const full = spaceOf(hostTuning.diskFullBytes - 1);
  const replica = (parts: object = {}): Replica =>
    ({
      group: GROUP,
      broken: undefined,
      isLeader: true,
      proposals: { waitingBytes: 0 },
      raft: { commitIndex: 10 },
      applied: { index: 10, term: 1 },
      ...parts,
    }) as unknown as Replica;
  const store = { room, budgetBytes: 0, isApplyBehind: false, tuning: hostTuning };
  const proposal = (bytes: number, isAllowed = false): { data: Uint8Array; spares: () => boolean } => ({
    data: new Uint8Array(bytes),
    spares: () => isAllowed,
  });

  test('accepts a proposal exactly at each limit', () => {
    expect(checkAdmission(replica(), proposal(1), store)).toBeUndefined();
    const { groupUncommittedBytesMax: group, storeUncommittedBytesMax: all } = hostTuning;
    expect(
      checkAdmission(replica({ proposals: { waitingBytes: group - 5 } }), proposal(5), store),
    ).toBeUndefined();
    expect(checkAdmission(replica(), proposal(5), { ...store, budgetBytes: all - 5 })).toBeUndefined();
    const lagging = replica({ raft: { commitIndex: 10 + hostTuning.applyLagMax } });
    expect(checkAdmission(lagging, proposal(5), store)).toBeUndefined();
    expect(checkAdmission(replica(), proposal(5, true), { ...store, isApplyBehind: true })).toBeUndefined();
  });

  test('rejects a proposal above each limit with a distinct reason and a retry delay', () => {
    const { groupUncommittedBytesMax: group, storeUncommittedBytesMax: all } = hostTuning;
    const refusals = [
      checkAdmission(replica(), proposal(1), { ...store, room: full }),
      checkAdmission(replica({ proposals: { waitingBytes: group - 5 } }), proposal(6), store),
      checkAdmission(replica(), proposal(6), { ...store, budgetBytes: all - 5 }),
      checkAdmission(replica({ raft: { commitIndex: 11 + hostTuning.applyLagMax } }), proposal(1), store),
    ];
    for (const refusal of refusals) expect(refusal).toMatchObject({ kind: 'overloaded' });
    expect(new Set(refusals.map((refusal) => (refusal as { what: string }).what)).size).toBe(4);
    for (const refusal of refusals)
      expect((refusal as { retryAfterMs: number }).retryAfterMs).toBeGreaterThan(0);
  });

  test('accepts proposals that free space while the disk is full', () => {
    expect(checkAdmission(replica(), proposal(1, true), { ...store, room: full })).toBeUndefined();
    const disk = { freeBytes: () => 0, isExhausted: () => true };
    const exhausted = new FreeSpace(disk, {} as PeerLinks, hostTuning, () => 0);
    expect(checkAdmission(replica(), proposal(1, true), { ...store, room: exhausted })).toMatchObject({
      shortage: 'disk-full',
    });
  });

  test('rejects a proposal if no quorum has free space, even if the leader has', () => {
    const up = new Set(['s2', 's3', 's4']);
    const links = { isUp: (storeId: string) => up.has(storeId) } as unknown as PeerLinks;
    const disk = { freeBytes: () => hostTuning.diskFullBytes };
    const group = replica({ raftId: 1, confState: CONF, storeOf: (id: number) => `s${id}` });
    const space = new FreeSpace(disk, links, hostTuning, () => 0);
    const refusal = (isAllowed = false) =>
      checkAdmission(group, proposal(1, isAllowed), { ...store, room: space });
    space.shortage.onFrame('s2', FrameKind.diskShort);
    // A learner does not count towards the quorum.
    space.shortage.onFrame('s4', FrameKind.diskShort);
    expect(refusal()).toBeUndefined();
    space.shortage.onFrame('s3', FrameKind.diskShort);
    expect(refusal()).toMatchObject({ kind: 'overloaded', shortage: 'disk-full' });
    expect(refusal(true)).toBeUndefined();
    space.shortage.onFrame('s3', FrameKind.diskRoom);
    expect(refusal()).toBeUndefined();
    // A disconnected store does not count, because its free space is unknown.
    up.delete('s3');
    expect(refusal()).toMatchObject({ shortage: 'disk-full' });
    space.shortage.onFrame('s2', FrameKind.diskRoom);
    expect(refusal()).toBeUndefined();
  });

  test('accepts data again only when free space is well above the limit', () => {
    let freeBytes = hostTuning.diskFullBytes;
    const disk = { freeBytes: () => freeBytes };
    const space = new FreeSpace(disk, {} as PeerLinks, hostTuning, () => 0);
    const seen = [0, -1, 1, hostTuning.diskFullBytes / 4, 1].map((change) => {
      freeBytes = hostTuning.diskFullBytes + change;
      return space.isShort;
    });
    expect(seen).toEqual([false, true, true, false, false]);
  });

  test('rejects proposals on a follower or a stopped replica', () => {
    expect(checkAdmission(replica({ isLeader: false }), proposal(1), store)).toEqual({ kind: 'not-leader' });
    expect(checkAdmission(replica({ broken: 'corrupt' }), proposal(1), store)).toEqual({
      kind: 'not-leader',
    });
  });
});

describe('a log write', () => {
  const order = (parts: Partial<Message>): Message => ({
    ...plainMessage(MessageKind.storageAppend, 1, 1, 0),
    ...parts,
  });
  const entries = [{ index: 5, term: 2, kind: EntryKind.normal, data: new Uint8Array(1) }];
  const setUp = (stored?: { term: number; vote: number; commit: number }) => {
    const logStore = { hardState: () => stored } as unknown as LogStore;
    const replica = {
      group: GROUP,
      name: 'g',
      staging: new SnapshotStaging(1),
      logWrites: { lazyHardState: undefined },
      record: (generation: number, start: object) => ({ group: GROUP, raftId: 1, generation, start }),
    } as unknown as Replica;
    return { replica, write: (parts: Partial<Message>) => makeLogWrite(replica, order(parts), logStore) };
  };

  test('is immediate for a new term or vote, even without entries', () => {
    const { write } = setUp({ term: 2, vote: 1, commit: 3 });
    expect(write({ term: 3, vote: 0, commit: 3 })).toEqual({
      group: GROUP,
      hardState: { term: 3, vote: 0, commit: 3 },
    });
    expect(write({ term: 2, vote: 2, commit: 3 })?.hardState).toEqual({ term: 2, vote: 2, commit: 3 });
    expect(setUp().write({ term: 1, vote: 0, commit: 0 })?.hardState?.term).toBe(1);
  });

  test('of only a commit index is deferred, and the next write carries the newest one', () => {
    const { write, replica } = setUp({ term: 2, vote: 1, commit: 3 });
    expect(write({ term: 2, vote: 1, commit: 4 })).toBeUndefined();
    expect(write({ term: 2, vote: 1, commit: 5 })).toBeUndefined();
    expect(write({})).toBeUndefined();
    expect(write({ entries })).toEqual({ group: GROUP, entries, hardState: { term: 2, vote: 1, commit: 5 } });
    expect(replica.logWrites.lazyHardState).toBeUndefined();
    expect(write({ entries })).toEqual({ group: GROUP, entries });
  });

  test('never overwrites a newer term with a deferred commit index', () => {
    const { write } = setUp({ term: 2, vote: 1, commit: 3 });
    write({ term: 2, vote: 1, commit: 4 });
    expect(write({ term: 3, vote: 0, commit: 4, entries })?.hardState).toEqual({
      term: 3,
      vote: 0,
      commit: 4,
    });
    expect(write({ entries })?.hardState).toBeUndefined();
  });

  test('of a snapshot requires a matching staged generation and includes the following entries', () => {
    const { write, replica } = setUp({ term: 2, vote: 1, commit: 3 });
    const snapshot = { index: 4, term: 2, confState: CONF, data: new Uint8Array(0) };
    expect(() => write({ snapshot })).toThrow(CorruptionError);
    replica.staging.staged = { meta: { ...snapshot, index: 3 }, generation: 9 };
    expect(() => write({ snapshot })).toThrow(CorruptionError);
    replica.staging.staged = { meta: snapshot, generation: 9 };
    const made = write({ snapshot, entries, term: 2, vote: 1, commit: 4 });
    expect(made?.replica).toMatchObject({ generation: 9, start: { index: 4, term: 2, confState: CONF } });
    expect(made?.entries).toEqual(entries);
    expect(made?.hardState?.commit).toBe(4);
    expect(replica.staging.isInstalling).toBe(true);
  });
});

describe('the layout of the state', () => {
  test('keeps groups, generations and areas apart, in byte order', () => {
    const at = (key: Uint8Array): string => Buffer.from(key).toString('hex');
    const keys = [
      machinePrefix({ gid: 1, incarnation: 2 ** 40 }, 9),
      metaKey({ gid: 7, incarnation: 1 }, 1),
      metaKey(GROUP, 1),
      brokenKey(GROUP, 1),
      machinePrefix(GROUP, 1),
      metaKey(GROUP, 2),
      metaKey(GROUP, 256),
    ].map(at);
    expect([...keys].sort()).toEqual(keys);
    expect(at(metaKey(GROUP, 256)).startsWith(at(groupPrefix(GROUP)))).toBe(true);
    expect(generationOf(generationPrefix(GROUP, 0xffff_fffe))).toBe(0xffff_fffe);
    expect(generationOf(metaKey(GROUP, 256))).toBe(256);
  });

  test('round-trips a metadata record and rejects a newer format', () => {
    const members = [{ raftId: 1, storeId: 's1', storeIncarnation: 'abc' }];
    const state = { confState: CONF, members, settledChange: 8 };
    const bytes = new MetaEncoder().encode(2 ** 50, 3, state);
    expect(decodeMeta(bytes)).toEqual({ appliedIndex: 2 ** 50, appliedTerm: 3, ...state });
    bytes[0] = 3;
    expect(() => decodeMeta(bytes)).toThrow(/newer version/);
  });

  test('encodes the current membership after each change', () => {
    const encoder = new MetaEncoder();
    const members = [{ raftId: 1, storeId: 's1', storeIncarnation: 'abc' }];
    const first = { confState: CONF, members, settledChange: 0 };
    const others = { ...first, members: [...members, { raftId: 2, storeId: 's2', storeIncarnation: 'x' }] };
    const learning = { ...others, confState: { ...CONF, learners: [9] }, settledChange: 5 };
    for (const [at, state] of [first, first, others, learning, first].entries()) {
      const meta = decodeMeta(encoder.encode(at, 1, state));
      expect(meta).toEqual({ appliedIndex: at, appliedTerm: 1, ...state });
    }
  });
});

describe('queued reads', () => {
  const batch = (name: string, log: string[], dueAt = Number.POSITIVE_INFINITY): ReadBatch => ({
    evaluate: () => log.push(`evaluate ${name}`),
    deliver: () => log.push(`deliver ${name}`),
    refused: (why) => log.push(`${why.kind} ${name}`),
    expired: (now) => now >= dueAt && log.push(`expired ${name}`) > 0,
  });
  const queue = (): ReadQueue => new ReadQueue(3, new Prng(1));

  test('share a round, and are ready when it is confirmed and applied', () => {
    const reads = queue();
    const log: string[] = [];
    const context = reads.open([batch('a', log), batch('b', log)], 0);
    expect(reads.takeReady(100)).toEqual([]);
    reads.confirm(context, 5);
    expect(reads.isAsking).toBe(false);
    expect(reads.takeReady(4)).toEqual([]);
    expect(reads.takeReady(5)).toHaveLength(2);
    expect(reads.isIdle).toBe(true);
  });

  test('ignore duplicate responses and those from another process run', () => {
    const log: string[] = [];
    const reads = queue();
    const other = new ReadQueue(3, new Prng(2)).open([batch('x', log)], 0);
    const context = reads.open([batch('a', log)], 0);
    reads.confirm(other, 1);
    expect(reads.isAsking).toBe(true);
    reads.confirm(context, 7);
    reads.confirm(context, 1);
    expect(reads.takeReady(6)).toEqual([]);
  });

  test('are retried after a timeout, and a late response still confirms them', () => {
    const reads = queue();
    const context = reads.open([batch('a', [])], 100);
    reads.retry(99);
    expect(reads.takeLate(200)).toEqual([]);
    reads.retry(100);
    expect(reads.takeLate(200)).toEqual([context]);
    reads.retry(199);
    expect(reads.takeLate(210)).toEqual([]);
    reads.confirm(context, 1);
    expect(reads.takeReady(10)).toHaveLength(1);
  });

  test('return to the fresh list when their late round is cancelled', () => {
    const reads = queue();
    const context = reads.open([batch('a', [])], 100);
    reads.freeLate();
    expect(reads.isAsking).toBe(true);
    reads.retry(100);
    reads.freeLate();
    expect([reads.fresh.length, reads.isAsking]).toEqual([1, false]);
    reads.confirm(context, 1);
    expect(reads.takeReady(10)).toEqual([]);
  });

  test('expire in every queue state', () => {
    const log: string[] = [];
    const reads = queue();
    reads.fresh.push(batch('held', log, 5));
    reads.holdFresh(100);
    reads.open([batch('asked', log, 5), batch('later', log, 50)], 0);
    reads.fresh.push(batch('fresh', log, 5));
    reads.dropExpired(5);
    expect(log.sort()).toEqual(['expired asked', 'expired fresh', 'expired held']);
    reads.refuseAll({ kind: 'not-leader' });
    expect(log.at(-1)).toBe('not-leader later');
    expect(reads.isIdle).toBe(true);
  });
});

test('a full inbox drops and counts frames, and accepts more once it has capacity', () => {
  const inbox = new Inbox(100);
  const frame = (bytes: number) => ({
    storeId: 's2',
    lane: 0 as const,
    kind: 1,
    body: new Uint8Array(bytes),
  });
  expect([inbox.push(frame(60)), inbox.push(frame(41)), inbox.push(frame(40))]).toEqual([true, false, true]);
  expect([inbox.length, inbox.dropped]).toEqual([2, 1]);
  inbox.shift();
  expect(inbox.push(frame(60))).toBe(true);
});

test('inconsistent timing settings are rejected', () => {
  checkTuning(hostTuning);
  checkTuning(wanTuning);
  for (const wrong of [
    { leaseMs: 140 },
    { promiseMs: 140 },
    { heartbeatMs: 100 },
    { electionMs: 500 },
    { electionMs: 1_010 },
    { commitSlowMs: 30_000 },
  ]) {
    expect(() => checkTuning({ ...hostTuning, ...wrong })).toThrow();
  }
});
