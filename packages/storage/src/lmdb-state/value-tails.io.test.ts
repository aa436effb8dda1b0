import { join } from 'node:path';
import { CorruptionError, EMPTY_BYTES, must, VirtualTime, Xxh64 } from '@flotilla/base';
import type { StateView } from '@flotilla/ports';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { openStoppedState } from '../datadir/stopped-directory.ts';
import { storageTuning } from '../limits.ts';
import { LmdbEnvironment, type LmdbTable } from '../lmdb/environment.ts';
import { type TemporaryDirectory, temporaryDirectory } from '../lmdb/test-harness.ts';
import { LmdbStateStore } from './lmdb-state-store.ts';

/** The header of a page, and the checksum. */
const OVERHEAD_BYTES = 28;

let directory: TemporaryDirectory;
let environment: LmdbEnvironment;
let store: LmdbStateStore;
let timers: VirtualTime;
let page: number;

function open(): void {
  environment = new LmdbEnvironment(join(directory.path, 'state'));
  timers = new VirtualTime();
  store = new LmdbStateStore(environment, environment.table('meta'), { timers, hasher: new Xxh64() });
  page = environment.pageBytes();
}

/** Reopening empties the memtables and the cache. */
async function reopen(meanwhile?: () => Promise<void>): Promise<void> {
  await store.close();
  await meanwhile?.();
  open();
}

beforeEach(() => {
  directory = temporaryDirectory();
  open();
});
afterEach(async () => {
  await store.close();
  directory.remove();
});

const keyOf = (at: number): Uint8Array => Uint8Array.of(0, at >> 8, at);

function bytesOf(length: number, salt = 0): Uint8Array {
  return Uint8Array.from({ length }, (_, at) => (at % 251) + salt);
}

/** Durably writes each value under `keyOf` its index; undefined deletes. */
async function write(values: readonly (Uint8Array | undefined)[]): Promise<void> {
  for (const [at, value] of values.entries()) {
    if (value === undefined) store.delete(keyOf(at));
    else store.put(keyOf(at), value);
  }
  expect(await new Promise((resolve) => store.commit(resolve, 'soon'))).toBeUndefined();
}

async function release(from: Uint8Array, to: Uint8Array): Promise<void> {
  const transactions = vi.spyOn(environment, 'transaction');
  store.release(from, to);
  timers.advance(storageTuning.releaseDelayMs);
  await vi.waitFor(() => expect(transactions).toHaveResolved(), { interval: 1, timeout: 20_000 });
}

const text = (value: Uint8Array | undefined): string => Buffer.from(must(value, 'a value')).toString('hex');

function scanned(view: StateView, reverse = false): string[] {
  const found: string[] = [];
  view.scan(EMPTY_BYTES, undefined, (_key, value) => found.push(text(value)) > 0, { reverse });
  return reverse ? found.reverse() : found;
}

function expectToHold(view: StateView, values: readonly Uint8Array[]): void {
  const wanted = values.map(text);
  expect(scanned(view)).toEqual(wanted);
  expect(scanned(view, true)).toEqual(wanted);
  expect(values.map((_, at) => text(view.get(keyOf(at))))).toEqual(wanted);
}

function tailCount(): number {
  return (environment.table('tails').getStats() as { readonly entryCount: number }).entryCount;
}

test.each([1, 2, 4])('values of %i pages have less than a tenth of a page of overhead', async (pages) => {
  const before = environment.usedBytes();
  await write(Array.from({ length: 200 }, () => bytesOf(pages * page)));
  expect((environment.usedBytes() - before) / page / 200).toBeLessThan(pages + 0.1);
});

test('values around the split lengths are read intact from the store, a snapshot and a stopped directory', async () => {
  const values = [1, 2, 4, 5].flatMap((pages) =>
    [-1, 0, 1, page / 4, page / 4 + 1].map((beyond) =>
      bytesOf(pages * page - OVERHEAD_BYTES + beyond, beyond),
    ),
  );
  await write(values);
  expect(tailCount()).toBe(6);
  await reopen(async () => {
    const stopped = await openStoppedState(directory.path);
    expectToHold(
      stopped.view((why) => expect.unreachable(why.message)),
      values,
    );
    await stopped.close();
  });
  expectToHold(store, values);
  expectToHold(must(store.snapshot(), 'a snapshot'), values);
});

test('a tail is removed with its value, also after a restart', async () => {
  await write([bytesOf(page), bytesOf(page), bytesOf(page), bytesOf(page)]);
  await reopen();
  const values = [bytesOf(page - OVERHEAD_BYTES, 1), bytesOf(10), bytesOf(2 * page, 2)];
  await write([...values, undefined]);
  expect(tailCount()).toBe(1);
  await reopen();
  expectToHold(store, values);
});

test.each([
  ['writes', () => write([bytesOf(20)])],
  ['releases', () => release(keyOf(0), keyOf(1))],
])('once no tails remain, %s skip the tail table', async (_what, change) => {
  const tables = vi.spyOn(LmdbEnvironment.prototype, 'table');
  await reopen();
  const tails = tables.mock.results[tables.mock.calls.findIndex(([name]) => name === 'tails')];
  const removals = vi.spyOn(must(tails, 'the table of tails').value as LmdbTable, 'remove');
  tables.mockRestore();
  await write([bytesOf(page)]);
  await write([bytesOf(10)]);
  expect(removals).toHaveBeenCalledOnce();
  await change();
  expect(removals).toHaveBeenCalledOnce();
});

test('the tails of a released range are removed with it', async () => {
  await write([bytesOf(page), bytesOf(page), bytesOf(page)]);
  await release(keyOf(0), keyOf(2));
  await reopen();
  expect(tailCount()).toBe(1);
});

test('a snapshot keeps its tails during and after an overwrite', async () => {
  const values = [bytesOf(page), bytesOf(page, 1)];
  await write(values);
  const snapshot = must(store.snapshot(), 'a snapshot');
  const transaction = environment.transaction.bind(environment);
  const meanwhile: string[][] = [];
  vi.spyOn(environment, 'transaction').mockImplementationOnce((steps) =>
    transaction(function* () {
      yield* steps();
      meanwhile.push(scanned(snapshot));
    }),
  );
  await write([bytesOf(page, 2), undefined]);
  expect(meanwhile).toEqual([values.map(text)]);
  expectToHold(snapshot, values);
});

test.each([
  ['lost', undefined],
  ['changed', new Uint8Array(OVERHEAD_BYTES)],
  ['too long', new Uint8Array(70_000)],
])('a tail that is %s corrupts only its own value', async (_how, tail) => {
  await write([bytesOf(page), bytesOf(page, 1)]);
  const tails = environment.table('tails');
  await environment.batch(
    () => void (tail === undefined ? tails.remove(keyOf(0)) : tails.put(keyOf(0), tail)),
  );
  await reopen();
  expect(() => store.get(keyOf(0))).toThrow(CorruptionError);
  expect(text(store.get(keyOf(1)))).toBe(text(bytesOf(page, 1)));
});
