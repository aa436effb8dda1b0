import { Prng } from '@flotilla/base';
import { describe, expect, test } from 'vitest';
import type { ReadBatch } from './machine.ts';
import { ReadDesk } from './read-desk.ts';
import { ReadQueue } from './read-queue.ts';
import { LeaseReader } from './reads.ts';
import type { Replica } from './replica.ts';
import { hostTuning } from './tuning.ts';

/** A scheduler whose batches take `batchMs` each. At 10 ms a turn serves only one. */
function deskWith(replicaParts: object = {}, batchMs = 10) {
  let now = 1_000;
  const asked: Uint8Array[] = [];
  const reader = new LeaseReader({
    tuning: hostTuning,
    now: () => now,
    observe: () => 0,
    guard: (_replica, work) => work(),
  });
  const replica = {
    group: { gid: 1, incarnation: 1 },
    raftId: 1,
    isServing: true,
    isLeader: true,
    applied: { index: 5, term: 1 },
    raft: {
      term: 1,
      leaderId: 1,
      commitIndex: 5,
      firstCommitOfTermDone: true,
      readIndex: (context: Uint8Array) => asked.push(context),
    },
    lease: { quorumStamp: () => now },
    voterSets: () => [[1, 2, 3], []],
    reads: new ReadQueue(1, new Prng(1)),
    ...replicaParts,
  } as unknown as Replica;
  const ends: string[] = [];
  const read = (): ReadBatch => ({
    evaluate: () => {
      now += batchMs;
    },
    deliver: () => ends.push('told'),
    refused: () => ends.push('refused'),
    expired: () => false,
  });
  return { desk: new ReadDesk(reader, hostTuning), replica, read, ends, asked };
}

const FOLLOWER = { isServing: false, isLeader: false };

test('reads left over by a turn request another turn', () => {
  const { desk, replica, read, ends } = deskWith();
  for (let count = 0; count < 2; count++) desk.add(replica, read());
  desk.answer();
  expect([ends, desk.hasMore]).toEqual([['told'], true]);
  desk.answer();
  expect([ends, desk.hasMore]).toEqual([['told', 'told'], false]);
});

test('all groups share one time budget and are served round robin', () => {
  const { desk, replica, read } = deskWith();
  const told: string[] = [];
  for (const name of ['a', 'b']) {
    const own = { ...replica, reads: new ReadQueue(1, new Prng(1)) } as unknown as Replica;
    for (let count = 0; count < 2; count++) desk.add(own, { ...read(), deliver: () => told.push(name) });
  }
  const turns: string[] = [];
  do {
    desk.answer();
    turns.push(told.splice(0).join());
  } while (desk.hasMore);
  expect(turns).toEqual(['a', 'b', 'a', 'b']);
});

test('leftover reads of a stopped replica request no further turn', () => {
  const { desk, replica, read, ends } = deskWith();
  for (let count = 0; count < 2; count++) desk.add(replica, read());
  desk.answer();
  desk.drop(replica);
  desk.answer();
  expect([ends, desk.hasMore]).toEqual([['told', 'refused'], false]);
});

test('confirmed reads are subject to the time budget too', () => {
  const { desk, replica, read, ends, asked } = deskWith(FOLLOWER);
  for (let count = 0; count < 3; count++) desk.add(replica, read());
  desk.answer();
  replica.reads.confirm(asked[0] as Uint8Array, 5);
  for (const left of [2, 1, 0]) {
    desk.answer();
    expect([ends.length, desk.hasMore]).toEqual([3 - left, left > 0]);
  }
  expect(replica.reads.isIdle).toBe(true);
});

describe('at most 65,536 read batches may wait in a replica', () => {
  test.each([
    ['for a read index', FOLLOWER],
    ['for apply', { applied: { index: 4, term: 1 } }],
  ])('%s', (_why, parts) => {
    const { desk, replica, read, ends } = deskWith(parts, 0);
    for (let count = 1; count <= 65_536; count++) {
      desk.add(replica, read());
      if (count % 20_000 === 0) desk.answer();
    }
    expect(ends).toEqual([]);
    desk.add(replica, read());
    desk.answer();
    desk.add(replica, read());
    expect(ends).toEqual(['refused', 'refused']);
  });
});
