import { must } from '@flotilla/base';
import type { CompactionFailure, MergeStats, StateCompactor, StateFileUsage } from '@flotilla/ports';
import type { AdminReply, AdminResults, ChangeResult, StatusProblem } from '@flotilla/wire';
import { beforeEach, expect, test } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';
import { sendAdmin } from '../../support/store/membership.ts';

const MIB = 2 ** 20;
const MINUTE_MS = 60_000;

/** A state with 10 MiB of data, whose compaction ends when the test says so. */
class FakeState implements StateCompactor {
  freeBytes = 0;
  starts = 0;
  isAutomatic: boolean | undefined;
  isBehind = false;
  failures = 0;
  lastFailure = 'EIO';
  #done: ((failure: CompactionFailure | undefined) => void) | undefined;

  usage(): StateFileUsage {
    return { fileBytes: 10 * MIB + this.freeBytes, freeBytes: this.freeBytes, roomBytes: 1e12 };
  }

  setAutomatic(isOn: boolean): void {
    this.isAutomatic = isOn;
  }

  stats(): MergeStats {
    return {
      runs: 18,
      tables: 40,
      corruptRanges: 0,
      debtBytes: 900 * MIB,
      isBehind: this.isBehind,
      flushedBytes: 0,
      mergedBytes: 0,
      failures: { flush: 0, merge: this.failures, remove: 0 },
      lastFailure: this.lastFailure,
    };
  }

  compact(...[onProgress, done]: Parameters<StateCompactor['compact']>): void {
    this.starts++;
    this.#done = done;
    onProgress({ phase: 'copying', done: 1, total: 4, copiedBytes: 100 });
  }

  finish(failure?: CompactionFailure): void {
    if (failure === undefined) this.freeBytes = 0;
    must(this.#done, 'a running compaction')(failure);
    this.#done = undefined;
  }
}

let cluster: ClusterFixture;
const state = (id: string): FakeState => cluster.store(id).compactor as FakeState;
const starts = (): number[] => cluster.stores.map(({ id }) => state(id).starts);

function start(): void {
  cluster = new ClusterFixture();
  for (const store of cluster.stores) store.compactor = new FakeState();
  cluster.serving();
}
beforeEach(() => start());

/** Sends the requests at the same time, and repeats those that ask for it. */
function send(method: string, ...requests: readonly object[]): AdminReply[] {
  const client = cluster.client(cluster.stores.find(({ isRunning }) => isRunning));
  const slots = requests.map((params) => client.admin(method, params));
  cluster.until(() => slots.every(({ value }) => value !== undefined));
  client.close();
  return slots.flatMap(({ value }, at) => {
    const reply = must(value, 'a reply');
    if (reply.ok || reply.retry !== 'backoff') return [reply];
    cluster.run(100);
    return send(method, must(requests[at], 'the request'));
  });
}

function compact(store: string): number {
  const before = state(store).starts;
  const reply = sendAdmin(cluster, 'compact', { store });
  cluster.until(() => state(store).starts > before);
  return reply.ok ? (reply.result as ChangeResult).configNumber : 0;
}

test('a compaction reports its progress and result, and a repeated request follows it', () => {
  state('s2').freeBytes = 5 * MIB;
  const id = compact('s2');
  expect(send('compaction', { store: 's2', id })).toMatchObject([
    { result: { phase: 'copying', done: 1, total: 4 } },
  ]);
  expect(send('compact', { store: 's2' })).toMatchObject([{ result: { configNumber: id, changed: false } }]);
  state('s2').finish();
  compact('s2');
  expect(send('compaction', { store: 's2', id })).toMatchObject([
    { result: { phase: 'done', bytesBefore: 15 * MIB, bytesAfter: 10 * MIB } },
  ]);
  expect(cluster.store('s2').node.stats().compaction).toMatchObject({
    isRunning: true,
    results: { done: 1, failed: 0 },
    reclaimedBytes: 5 * MIB,
  });
});

test('of simultaneous requests, one starts', () => {
  const replies = send('compact', { store: 's1' }, { store: 's2' }, { store: 's3' });
  expect(replies.map((reply) => (reply.ok ? 'ok' : reply.code)).sort()).toEqual([
    'compaction-running',
    'compaction-running',
    'ok',
  ]);
  cluster.run(1_000);
  expect(starts().sort()).toEqual([0, 0, 1]);
});

test("the controller's next leader waits for a running compaction too", () => {
  const leader = cluster.leader(0);
  const [first = '', second = ''] = cluster.stores.filter((store) => store !== leader).map(({ id }) => id);
  compact(first);
  leader.crash();
  expect(send('compact', { store: second })).toMatchObject([
    { code: 'compaction-running', message: expect.stringContaining(`store ${first} is compacting`) },
  ]);
  state(first).finish();
  compact(second);
});

test('a store that crashes while compacting blocks no other store', () => {
  const id = compact('s3');
  cluster.store('s3').crash();
  expect(send('compaction', { store: 's3', id })).toMatchObject([{ code: 'store-down' }]);
  expect(send('compact', { store: 's3' })).toMatchObject([{ code: 'store-down' }]);
  compact('s2');
});

test('a restart does not repeat a compaction, but a request does', () => {
  const id = compact('s3');
  cluster.store('s3').crash();
  cluster.store('s3').start();
  cluster.run(MINUTE_MS);
  expect(starts()).toEqual([0, 0, 1]);
  expect(send('compaction', { store: 's3', id })).toMatchObject([{ code: 'compaction-interrupted' }]);
  compact('s3');
});

test('an unknown store is refused', () => {
  expect(send('compact', { store: 's9' })).toMatchObject([{ code: 'unknown-store' }]);
});

test('the controller orders no compaction by itself, however much a store could free', () => {
  state('s1').freeBytes = 5_000 * MIB;
  cluster.run(2 * MINUTE_MS);
  expect(starts()).toEqual([0, 0, 0]);
});

test.each([
  [{ maintenance: true }, { maintenance: false }],
  [{ autoCompact: false }, { autoCompact: true }],
])('the policy %o suspends only automatic compaction', (suspend, resume) => {
  const allAre = (isOn: boolean) => () => cluster.stores.every(({ id }) => state(id).isAutomatic === isOn);
  cluster.until(allAre(true));
  sendAdmin(cluster, 'policy', suspend);
  cluster.until(allAre(false));
  compact('s2');
  sendAdmin(cluster, 'policy', resume);
  cluster.until(allAre(true));
  expect(starts()).toEqual([0, 1, 0]);
});

test('a failure is reported', () => {
  const id = compact('s1');
  state('s1').finish({ kind: 'no-space', message: 'the disk is full' });
  expect(send('compaction', { store: 's1', id })).toMatchObject([
    { code: 'no-space', message: 'store s1 could not compact its state: the disk is full' },
  ]);
});

function findings(): StatusProblem[] {
  const reply = sendAdmin(cluster, 'status', { after: '' });
  return (reply.ok ? (reply.result as AdminResults['status']).problems : []).filter(({ what }) =>
    /merge/.test(what),
  );
}

test('jobs that keep failing are a warning until they stop, and a short fault is none', () => {
  const fail = (seconds: number): void => {
    for (let second = 0; second < seconds; second++) {
      state('s2').failures++;
      cluster.run(1_000);
    }
  };
  fail(2);
  cluster.run(2_000);
  expect(findings()).toEqual([]);
  fail(3);
  expect(findings()).toMatchObject([
    { severity: 'warning', what: 'the flushes or merges of store s2 keep failing', evidence: 'EIO' },
  ]);
  expect(findings()[0]?.next).toMatch(/^free space/);
  state('s2').lastFailure = 'EMFILE: too many open files';
  fail(3);
  expect(findings()[0]?.next).toMatch(/^raise its file descriptor limit/);
  cluster.run(16_000);
  expect(findings()).toEqual([]);
});

test('merge debt is a finding only when it has lasted for a minute', () => {
  const behind = (isBehind: boolean, ms: number): StatusProblem[] => {
    state('s3').isBehind = isBehind;
    cluster.run(ms);
    return findings();
  };
  expect([behind(true, 50_000), behind(false, 2_000), behind(true, 50_000)]).toEqual([[], [], []]);
  expect(behind(true, 15_000)).toMatchObject([
    { severity: 'advice', evidence: 'its state has 18 sorted runs, and merges have yet to read 900 MiB' },
  ]);
  expect(behind(false, 3_000)).toEqual([]);
});
