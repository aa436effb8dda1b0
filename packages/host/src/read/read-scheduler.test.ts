import { Prng } from '@flotilla/base';
import { describe, expect, test } from 'vitest';
import type { Replica } from '../replica/replica.ts';
import type { ReadBatch } from '../replica/state-machine.ts';
import { hostTuning } from '../tuning.ts';
import { LeaseReader } from './lease-reader.ts';
import { ReadQueue } from './read-queue.ts';
import { ReadScheduler } from './read-scheduler.ts';

/** A scheduler whose batches take `batchMs` each. At 10 ms a turn serves only one. */
function schedulerWith(replicaParts: object = {}, batchMs = 10) {
  let now = 1_000;
  const asked: Uint8Array[] = [];
  const reader = new LeaseReader({
    tuning: { ...hostTuning, leaseEnabled: true },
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
  const outcomes: string[] = [];
  const read = (): ReadBatch => ({
    evaluate: () => {
      now += batchMs;
    },
    deliver: () => outcomes.push('told'),
    refused: () => outcomes.push('refused'),
    expired: () => false,
  });
  return { scheduler: new ReadScheduler(reader, hostTuning), replica, read, ends: outcomes, asked };
}

const FOLLOWER = { isServing: false, isLeader: false };

test('reads left over by a turn request another turn', () => {
  const { scheduler, replica, read, ends: outcomes } = schedulerWith();
  for (let count = 0; count < 2; count++) scheduler.add(replica, read());
  scheduler.serve();
  expect([outcomes, scheduler.hasMore]).toEqual([['told'], true]);
  scheduler.serve();
  expect([outcomes, scheduler.hasMore]).toEqual([['told', 'told'], false]);
});

test('all groups share one time budget and are served round robin', () => {
  const { scheduler, replica, read } = schedulerWith();
  const delivered: string[] = [];
  for (const name of ['a', 'b']) {
    const own = { ...replica, reads: new ReadQueue(1, new Prng(1)) } as unknown as Replica;
    for (let count = 0; count < 2; count++)
      scheduler.add(own, { ...read(), deliver: () => delivered.push(name) });
  }
  const turns: string[] = [];
  do {
    scheduler.serve();
    turns.push(delivered.splice(0).join());
  } while (scheduler.hasMore);
  expect(turns).toEqual(['a', 'b', 'a', 'b']);
});

test('leftover reads of a stopped replica request no further turn', () => {
  const { scheduler, replica, read, ends: outcomes } = schedulerWith();
  for (let count = 0; count < 2; count++) scheduler.add(replica, read());
  scheduler.serve();
  scheduler.drop(replica);
  scheduler.serve();
  expect([outcomes, scheduler.hasMore]).toEqual([['told', 'refused'], false]);
});

test('confirmed reads are subject to the time budget too', () => {
  const { scheduler, replica, read, ends: outcomes, asked } = schedulerWith(FOLLOWER);
  for (let count = 0; count < 3; count++) scheduler.add(replica, read());
  scheduler.serve();
  replica.reads.confirm(asked[0] as Uint8Array, 5);
  for (const left of [2, 1, 0]) {
    scheduler.serve();
    expect([outcomes.length, scheduler.hasMore]).toEqual([3 - left, left > 0]);
  }
  expect(replica.reads.isIdle).toBe(true);
});

describe('at most 65,536 read batches may wait in a replica', () => {
  test.each([
    ['for a read index', FOLLOWER],
    ['for apply', { applied: { index: 4, term: 1 } }],
  ])('%s', (_why, parts) => {
    const { scheduler, replica, read, ends: outcomes } = schedulerWith(parts, 0);
    for (let count = 1; count <= 65_536; count++) {
      scheduler.add(replica, read());
      if (count % 20_000 === 0) scheduler.serve();
    }
    expect(outcomes).toEqual([]);
    scheduler.add(replica, read());
    scheduler.serve();
    scheduler.add(replica, read());
    expect(outcomes).toEqual(['refused', 'refused']);
  });
});
