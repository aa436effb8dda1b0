import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { EMPTY_BYTES, must, VirtualTime, Xxh64 } from '@flotilla/base';
import type { StateView } from '@flotilla/ports';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { openStoppedState } from '../datadir/stopped-directory.ts';
import { checkpointLimits, storageTuning } from '../limits.ts';
import { COMMIT_KEY, commitCounter, noteOf, putCommit } from '../lmdb/commit-record.ts';
import { LmdbEnvironment } from '../lmdb/environment.ts';
import { type TemporaryDirectory, temporaryDirectory } from '../lmdb/test-harness.ts';
import { LmdbStateStore } from './lmdb-state-store.ts';
import { RecordWriter } from './record-writer.ts';

const byte = (value: number): Uint8Array => Uint8Array.of(value);

/** Keys and values are one byte each. */
function contents(view: StateView): Record<number, number | undefined> {
  const found: Record<number, number | undefined> = {};
  view.scan(EMPTY_BYTES, undefined, (key, value) => {
    found[key[0] as number] = value[0];
    return true;
  });
  return found;
}

/** A store on virtual time, so that the test controls its checkpoints. */
class Fixture {
  readonly timers = new VirtualTime();
  readonly hasher = new Xxh64();
  readonly store: LmdbStateStore;
  readonly #environment: LmdbEnvironment;
  readonly #transactions;

  constructor(path: string) {
    const environment = new LmdbEnvironment(join(path, 'state'));
    this.#environment = environment;
    this.#transactions = vi.spyOn(environment, 'transaction');
    this.store = new LmdbStateStore(environment, environment.table('meta'), {
      timers: this.timers,
      hasher: this.hasher,
    });
    onTestFinished(() => this.store.close());
  }

  checkpoint(): Promise<unknown> {
    return new Promise((resolve) => this.store.commit(resolve, 'soon'));
  }

  /** Commits the value 1 for each key of [from, to). */
  fill(from: number, to: number, bytes = checkpointLimits.aheadBytesMin): void {
    for (let key = from; key < to; key++) this.store.put(byte(key), byte(1));
    this.store.filled(byte(from), byte(to), bytes);
    this.store.commit(() => {});
  }

  /** Waits until the transactions that `begin` causes are durable. */
  async written(begin: () => void, more = 1): Promise<void> {
    const count = this.#transactions.mock.calls.length;
    begin();
    await vi.waitFor(() => expect(this.#transactions).toHaveResolvedTimes(count + more), {
      interval: 1,
      timeout: 20_000,
    });
  }

  keysInFile(): unknown[] {
    return [...this.#environment.table('records').getKeys({ start: byte(0) })].map((key) => key[0]);
  }

  /** Copies the file as a crash would leave it, and returns the path. */
  image(): string {
    const path = join(this.#environment.path, '..', 'image');
    cpSync(join(this.#environment.path, 'data.mdb'), join(path, 'state', 'data.mdb'));
    return path;
  }
}

let directory: TemporaryDirectory;
beforeEach(() => {
  directory = temporaryDirectory();
  // These hooks run in reverse order, so the stores close first.
  onTestFinished(() => directory.remove());
});

/** Keys 9 and 14 are checkpointed, and keys 10 to 13 are written early. */
async function ahead(): Promise<Fixture> {
  const fixture = new Fixture(directory.path);
  for (const key of [9, 14]) fixture.store.put(byte(key), byte(0));
  await fixture.checkpoint();
  const half = checkpointLimits.aheadBytesMin / 2;
  fixture.store.put(byte(9), byte(1));
  fixture.store.put(byte(1), byte(1));
  fixture.fill(10, 12, half);
  await fixture.written(() => fixture.fill(12, 14, half));
  return fixture;
}

const checkpointed = { 9: 0, 14: 0 };

test('filled ranges reach the file before their checkpoint, and nothing else does', async () => {
  expect((await ahead()).keysInFile()).toEqual([9, 10, 11, 12, 13, 14]);
});

test('a backlog is written in batches if other writes dominate', async () => {
  const fixture = await ahead();
  fixture.store.put(byte(2), new Uint8Array(8 * checkpointLimits.aheadBytesMin));
  await fixture.written(() => {
    for (const key of [20, 21, 22]) fixture.fill(key, key + 1);
  }, 3);
  expect(fixture.keysInFile()).toEqual([9, 10, 11, 12, 13, 14, 20, 21, 22]);
});

test('a backlog triggers a checkpoint if the copy dominates the writes', async () => {
  const fixture = await ahead();
  await fixture.written(() => fixture.fill(20, 21, 3 * checkpointLimits.aheadBytesMin));
  expect(contents(new Fixture(fixture.image()).store)).toMatchObject({ 1: 1, 10: 1, 20: 1 });
});

test('a checkpoint includes an early write that is in progress', async () => {
  const fixture = await ahead();
  fixture.fill(20, 21);
  await fixture.checkpoint();
  expect(contents(new Fixture(fixture.image()).store)).toMatchObject({ 20: 1 });
});

test('the checkpoint does not repeat early writes', async () => {
  const fixture = await ahead();
  const put = vi.spyOn(RecordWriter.prototype, 'put');
  onTestFinished(() => put.mockRestore());
  await fixture.checkpoint();
  // Records 1 and 9.
  expect(put).toHaveBeenCalledTimes(2);
});

test('a snapshot hides early writes, even after their checkpoint', async () => {
  const fixture = await ahead();
  const snapshot = must(fixture.store.snapshot(), 'a snapshot');
  await fixture.checkpoint();
  expect(contents(snapshot)).toEqual(checkpointed);
  expect(snapshot.get(byte(10))).toBeUndefined();
  expect(fixture.store.snapshot()?.get(byte(10))).toEqual(byte(1));
});

test('inspection of a crashed store hides early writes', async () => {
  const stopped = await openStoppedState((await ahead()).image());
  expect(contents(stopped.view(() => expect.unreachable()))).toEqual(checkpointed);
  await stopped.close();
});

test('a crash undoes early writes, and the next checkpoint removes those that were not rewritten', async () => {
  const next = new Fixture((await ahead()).image());
  expect(contents(next.store)).toEqual(checkpointed);
  next.store.put(byte(11), byte(2));
  await next.checkpoint();
  expect(next.keysInFile()).toEqual([9, 11, 14]);
  expect(contents(new Fixture(next.image()).store)).toEqual({ ...checkpointed, 11: 2 });
});

test('early writes stay undone after a background transaction and a second crash', async () => {
  const next = new Fixture((await ahead()).image());
  next.store.release(byte(14), byte(15));
  await next.written(() => next.timers.advance(storageTuning.releaseDelayMs));
  expect(contents(new Fixture(next.image()).store)).toEqual({ 9: 0 });
});

test('the checkpoint keeps early writes and applies later changes to them', async () => {
  const fixture = await ahead();
  fixture.store.put(byte(10), byte(2));
  fixture.store.delete(byte(11));
  await fixture.checkpoint();
  expect(contents(new Fixture(fixture.image()).store)).toEqual({ 1: 1, 9: 1, 10: 2, 12: 1, 13: 1, 14: 0 });
});

test('a range that was not empty waits for its checkpoint', async () => {
  const fixture = await ahead();
  await fixture.written(() => fixture.fill(14, 17));
  expect(contents(new Fixture(fixture.image()).store)).toEqual(checkpointed);
});

test('early writes and the checkpoint exclude the open transaction', async () => {
  const fixture = await ahead();
  await fixture.written(() => {
    fixture.store.filled(byte(22), byte(23), 0);
    fixture.fill(20, 22);
    for (const key of [21, 22]) fixture.store.put(byte(key), byte(2));
  });
  await fixture.written(() => fixture.timers.advance(checkpointLimits.paceMs));
  const { store } = new Fixture(fixture.image());
  expect([20, 21, 22].map((key) => store.get(byte(key))?.[0])).toEqual([1, 1, undefined]);
});

test('at most 16 ranges are written early, and the checkpoint writes the others', async () => {
  const fixture = await ahead();
  for (let key = 20; key < 60; key += 2) await fixture.written(() => fixture.fill(key, key + 1));
  expect(fixture.keysInFile()).toHaveLength(6 + 15);
  await fixture.checkpoint();
  expect(fixture.keysInFile()).toHaveLength(7 + 20);
});

test('a corrupt range bound prevents the store from opening', async () => {
  const environment = new LmdbEnvironment(join((await ahead()).image(), 'state'));
  const meta = environment.table('meta');
  const note = noteOf(meta.get(COMMIT_KEY)).fill(15, -1);
  await environment.batch(() => putCommit(meta, commitCounter(meta) ?? 0, note));
  const options = { timers: new VirtualTime(), hasher: new Xxh64() };
  expect(() => new LmdbStateStore(environment, meta, options)).toThrow('last commit is corrupt');
  await environment.close();
});
