import { must } from '@flotilla/base';
import type { CompactionFailure, StateCompactor, StateFileUsage } from '@flotilla/ports';
import type { AdminReply, ChangeResult } from '@flotilla/wire';
import { entryFormats } from '@flotilla/wire';
import { beforeEach, expect, test } from 'vitest';
import { Bench } from './bench.ts';
import { sendAdmin } from './membership.ts';

const MIB = 2 ** 20;
const MINUTE_MS = 60_000;

/** A file with 10 MiB of data, whose compaction ends when the test says so. */
class FakeFile implements StateCompactor {
  freeBytes = 0;
  starts = 0;
  #done: ((failure: CompactionFailure | undefined) => void) | undefined;

  usage(): StateFileUsage {
    return { fileBytes: 10 * MIB + this.freeBytes, freeBytes: this.freeBytes, roomBytes: 1e12 };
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

let bench: Bench;
const file = (id: string): FakeFile => bench.store(id).compactor as FakeFile;
const starts = (): number[] => bench.stores.map(({ id }) => file(id).starts);

function start(formatMax: number = entryFormats.max): void {
  bench = new Bench();
  for (const store of bench.stores) Object.assign(store, { compactor: new FakeFile(), formatMax });
  bench.serving();
}
beforeEach(() => start());

/** Sends the requests at the same time, and repeats those that ask for it. */
function send(method: string, ...requests: readonly object[]): AdminReply[] {
  const client = bench.client(bench.stores.find(({ isRunning }) => isRunning));
  const slots = requests.map((params) => client.admin(method, params));
  bench.until(() => slots.every(({ value }) => value !== undefined));
  client.close();
  return slots.flatMap(({ value }, at) => {
    const reply = must(value, 'a reply');
    if (reply.ok || reply.retry !== 'backoff') return [reply];
    bench.run(100);
    return send(method, must(requests[at], 'the request'));
  });
}

function compact(store: string): number {
  const before = file(store).starts;
  const reply = sendAdmin(bench, 'compact', { store });
  bench.until(() => file(store).starts > before);
  return reply.ok ? (reply.result as ChangeResult).configNumber : 0;
}

test('a compaction reports its progress and result, and a repeated request follows it', () => {
  file('s2').freeBytes = 5 * MIB;
  const id = compact('s2');
  expect(send('compaction', { store: 's2', id })).toMatchObject([
    { result: { phase: 'copying', done: 1, total: 4 } },
  ]);
  expect(send('compact', { store: 's2' })).toMatchObject([{ result: { configNumber: id, changed: false } }]);
  file('s2').finish();
  compact('s2');
  expect(send('compaction', { store: 's2', id })).toMatchObject([
    { result: { phase: 'done', bytesBefore: 15 * MIB, bytesAfter: 10 * MIB } },
  ]);
  expect(bench.store('s2').node.figures().compaction).toMatchObject({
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
  bench.run(1_000);
  expect(starts().sort()).toEqual([0, 0, 1]);
});

test("the controller's next leader waits for a running compaction too", () => {
  const leader = bench.leader(0);
  const [first = '', second = ''] = bench.stores.filter((store) => store !== leader).map(({ id }) => id);
  compact(first);
  leader.crash();
  expect(send('compact', { store: second })).toMatchObject([
    { code: 'compaction-running', message: expect.stringContaining(`store ${first} is compacting`) },
  ]);
  file(first).finish();
  compact(second);
});

test('a store that crashes while compacting blocks no other store', () => {
  const id = compact('s3');
  bench.store('s3').crash();
  expect(send('compaction', { store: 's3', id })).toMatchObject([{ code: 'store-down' }]);
  expect(send('compact', { store: 's3' })).toMatchObject([{ code: 'store-down' }]);
  compact('s2');
});

test('a restart does not repeat a compaction, but a request does', () => {
  file('s3').freeBytes = 500 * MIB;
  const id = compact('s3');
  bench.store('s3').crash();
  bench.store('s3').start();
  bench.run(MINUTE_MS);
  expect(starts()).toEqual([0, 0, 1]);
  expect(send('compaction', { store: 's3', id })).toMatchObject([{ code: 'compaction-interrupted' }]);
  compact('s3');
});

test('an unknown store and a cluster of format 1 are refused', () => {
  expect(send('compact', { store: 's9' })).toMatchObject([{ code: 'unknown-store' }]);
  start(1);
  expect(send('compact', { store: 's1' })).toMatchObject([{ code: 'upgrade-not-finalized' }]);
});

test('stores are compacted automatically, one after the other, with the reason in the config', () => {
  file('s1').freeBytes = 100 * MIB;
  file('s3').freeBytes = 190 * MIB;
  bench.run(2 * MINUTE_MS);
  expect(starts()).toEqual([0, 0, 1]);
  expect(bench.store('s1').node.config).toMatchObject({
    cause: 'compact the state file of store s3: 190 of its 200 MiB were free',
    author: expect.stringMatching(/^store s\d, by policy$/),
  });
  file('s3').finish();
  bench.run(MINUTE_MS);
  expect(starts()).toEqual([1, 0, 1]);
});

test.each([
  [{ maintenance: true }, { maintenance: false }],
  [{ autoCompact: false }, { autoCompact: true }],
])('the policy %o suspends only automatic compaction', (suspend, resume) => {
  sendAdmin(bench, 'policy', suspend);
  file('s1').freeBytes = 100 * MIB;
  bench.run(MINUTE_MS);
  compact('s2');
  file('s2').finish();
  expect(starts()).toEqual([0, 1, 0]);
  sendAdmin(bench, 'policy', resume);
  bench.run(MINUTE_MS);
  expect(starts()).toEqual([1, 1, 0]);
});

test('an automatic compaction leaves the space that the store needs to accept writes', () => {
  file('s1').freeBytes = 100 * MIB;
  bench.store('s1').freeBytes = 266 * MIB - 1;
  bench.run(MINUTE_MS);
  expect(starts()).toEqual([0, 0, 0]);
  bench.store('s1').freeBytes++;
  bench.run(MINUTE_MS);
  expect(starts()).toEqual([1, 0, 0]);
});

test('a failure is reported, and suspends automatic compaction of that store', () => {
  file('s1').freeBytes = 100 * MIB;
  const id = compact('s1');
  file('s1').finish({ kind: 'no-space', message: 'the disk is full' });
  expect(send('compaction', { store: 's1', id })).toMatchObject([
    { code: 'no-space', message: 'store s1 could not compact its state file: the disk is full' },
  ]);
  bench.run(MINUTE_MS);
  expect(starts()).toEqual([1, 0, 0]);
});
