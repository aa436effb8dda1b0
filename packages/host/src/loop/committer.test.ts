import { CorruptionError, type Entry, EntryKind, InvariantError, VirtualTime } from '@flotilla/base';
import type { LogStore, LogWrite } from '@flotilla/ports';
import { expect, test } from 'vitest';
import type { Replica } from '../replica/replica.ts';
import { hostTuning } from '../tuning.ts';
import { type AppendWork, Committer } from './committer.ts';

function setUp(tuning = hostTuning) {
  const commits: { readonly writes: readonly LogWrite[]; readonly done: (failure?: Error) => void }[] = [];
  const durable: (readonly AppendWork[])[] = [];
  const failures: Error[] = [];
  let refuse: Error | undefined;
  const time = new VirtualTime();
  const logStore = {
    commit: (writes: readonly LogWrite[], done: (failure?: Error) => void) => {
      if (refuse !== undefined) throw refuse;
      commits.push({ writes, done });
    },
  } as unknown as LogStore;
  const committer = new Committer({
    logStore,
    tuning,
    timers: time,
    now: () => time.monoMs(),
    durable: (work) => durable.push(work),
    failed: (cause) => failures.push(cause),
  });
  return {
    committer,
    commits,
    durable,
    failures,
    refuse: (cause: Error) => {
      refuse = cause;
    },
    wait: (ms: number) => time.advance(ms),
  };
}

function work(gid: number, bytes = 1, broken?: string): AppendWork {
  const group = { gid, incarnation: 1 };
  const entries: Entry[] = [{ index: 1, term: 1, kind: EntryKind.normal, data: new Uint8Array(bytes) }];
  return { replica: { group, broken } as unknown as Replica, write: { group, entries }, responses: [] };
}

const gidsOf = (writes: readonly LogWrite[]): number[] => writes.map((write) => write.group.gid);

test('one commit runs at a time, and later writes form the next one in order', () => {
  const { committer, commits, durable } = setUp();
  committer.add(work(1));
  committer.start();
  committer.add(work(2));
  committer.start();
  committer.add(work(1));
  committer.start();
  expect(commits.map(({ writes }) => gidsOf(writes))).toEqual([[1]]);
  commits[0]?.done();
  expect(durable).toHaveLength(1);
  committer.start();
  expect(commits.map(({ writes }) => gidsOf(writes))).toEqual([[1], [2, 1]]);
});

test('an empty queue commits nothing, and responses without a write wait for earlier writes', () => {
  const { committer, commits, durable } = setUp();
  committer.start();
  expect(commits).toHaveLength(0);
  committer.add(work(1));
  committer.start();
  committer.add({ ...work(2), write: undefined });
  committer.start();
  expect(durable).toHaveLength(0);
  commits[0]?.done();
  committer.start();
  expect(commits).toHaveLength(1);
  expect(durable.map((list) => list.length)).toEqual([1, 1]);
});

test('commits are split in order at the byte and write limits, and hold at least one write', () => {
  const byBytes = setUp({ ...hostTuning, commitBytesMax: 1_000 });
  for (const bytes of [600, 300, 600, 5_000, 1]) byBytes.committer.add(work(bytes, bytes));
  for (let at = 0; at < 4; at++) {
    byBytes.committer.start();
    byBytes.commits[at]?.done();
  }
  expect(byBytes.commits.map(({ writes }) => gidsOf(writes))).toEqual([[600, 300], [600], [5_000], [1]]);
  const byCount = setUp({ ...hostTuning, commitWritesMax: 4 });
  for (let gid = 1; gid <= 5; gid++) byCount.committer.add(work(gid));
  for (let at = 0; at < 3; at++) {
    byCount.committer.start();
    byCount.commits[at]?.done();
  }
  expect(byCount.commits.map(({ writes }) => gidsOf(writes))).toEqual([[1, 2], [3, 4], [5]]);
});

test('the pending time of a commit is measured from its own start', () => {
  const { committer, commits, wait } = setUp();
  wait(100);
  expect(committer.pendingMs(100)).toBe(0);
  committer.add(work(1));
  committer.start();
  expect(committer.pendingMs(350)).toBe(250);
  commits[0]?.done();
  expect(committer.pendingMs(400)).toBe(0);
});

test('a failure is reported once, and nothing is reported durable', () => {
  const { committer, commits, durable, failures } = setUp();
  committer.add(work(1));
  committer.start();
  commits[0]?.done(new Error('input/output error'));
  expect(failures.map((cause) => cause.message)).toEqual(['input/output error']);
  expect(durable).toHaveLength(0);
});

test('the write of a corrupt replica is skipped, so that it cannot fail the commit', () => {
  const { committer, commits } = setUp();
  committer.add(work(1, 1, 'a checksum does not fit'));
  committer.add(work(2));
  committer.start();
  expect(commits.map(({ writes }) => gidsOf(writes))).toEqual([[2]]);
});

test('corruption during a commit fails the store, and an invariant violation propagates', () => {
  const corrupt = setUp();
  corrupt.committer.add(work(1));
  corrupt.refuse(new CorruptionError('a run is gone'));
  corrupt.committer.start();
  expect(corrupt.failures.map((cause) => cause.message)).toEqual(['a run is gone']);
  const wrong = setUp();
  wrong.committer.add(work(1));
  wrong.refuse(new InvariantError('a gap'));
  expect(() => wrong.committer.start()).toThrow('a gap');
});

test('a stopped committer starts no commit', () => {
  const { committer, commits } = setUp();
  committer.add(work(1));
  committer.start();
  committer.add(work(3));
  commits[0]?.done();
  committer.stop();
  committer.start();
  expect(commits.length).toBe(1);
});
