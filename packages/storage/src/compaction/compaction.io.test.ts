import { cpSync, existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { EMPTY_BYTES, hexEncode, must, Prng, utf8Encode, Xxh64 } from '@flotilla/base';
import type { CompactionFailure, CompactionProgress, StateView } from '@flotilla/ports';
import * as lmdb from 'lmdb';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { openDataDirectory } from '../datadir/data-directory.ts';
import * as directorySync from '../datadir/sync-directory.ts';
import { checkpointLimits, compactionLimits, storageTuning } from '../limits.ts';
import { LmdbEnvironment } from '../lmdb/environment.ts';
import { pause, realTimers, temporaryDirectory } from '../lmdb/test-harness.ts';
import { LmdbStateStore } from '../state/lmdb-state-store.ts';

const MIB = 1024 * 1024;
/** Inline, with a tail, and on overflow pages. */
const sizes = [0, 40, 900, 4_096, 8_200, 30_000];

let root: string;
beforeEach(() => {
  const directory = temporaryDirectory();
  root = directory.path;
  onTestFinished(() => directory.remove());
});

const keyOf = (number: number): Uint8Array => utf8Encode(`key-${String(number).padStart(6, '0')}`);
const summaryOf = (value: Uint8Array): string => `${value.length}×${value[0]}…${value.at(-1)}`;

function contents(view: StateView): Map<string, string> {
  const found = new Map<string, string>();
  view.scan(EMPTY_BYTES, undefined, (key, value) => {
    found.set(hexEncode(key), summaryOf(value));
    return true;
  });
  return found;
}

/** A state store and a model of its contents. */
class Fixture {
  readonly store: LmdbStateStore;
  readonly model = new Map<string, string>();
  readonly path: string;
  readonly file: string;
  vacantBytes = Number.POSITIVE_INFINITY;
  #closed: Promise<void> | undefined;

  constructor(path = join(root, 'state'), paceMs = 0) {
    this.path = path;
    this.file = join(path, 'data.mdb');
    const environment = new LmdbEnvironment(path);
    const options = { timers: realTimers, hasher: new Xxh64(), paceMs, vacantBytes: () => this.vacantBytes };
    this.store = new LmdbStateStore(environment, environment.table('meta'), options);
    onTestFinished(() => this.close());
  }

  put(number: number, bytes: number, fill = number): void {
    const value = new Uint8Array(bytes).fill(fill);
    this.store.put(keyOf(number), value);
    this.model.set(hexEncode(keyOf(number)), summaryOf(value));
  }

  delete(number: number): void {
    this.store.delete(keyOf(number));
    this.model.delete(hexEncode(keyOf(number)));
  }

  commit(): Promise<Error | undefined> {
    return new Promise((resolve) => this.store.commit(resolve, 'soon'));
  }

  /** Leaves about 5 MiB of records, which take three steps to copy, in a file of four times that size. */
  async fill(): Promise<this> {
    for (let number = 0; number < 3_000; number++)
      this.put(number, must(sizes[number % sizes.length], 'a size'));
    await this.commit();
    for (let number = 0; number < 3_000; number++) if (number % 24 >= 6) this.delete(number);
    await this.commit();
    return this;
  }

  compact(
    onProgress: (progress: CompactionProgress) => void = () => {},
  ): Promise<CompactionFailure | undefined> {
    return new Promise((resolve) => this.store.compactor.compact(onProgress, resolve));
  }

  /** Opens the files as a crash of the process would leave them. */
  image(name: string): Fixture {
    cpSync(this.path, join(root, name), { recursive: true });
    return new Fixture(join(root, name));
  }

  close(): Promise<void> {
    this.#closed ??= this.store.close();
    return this.#closed;
  }
}

test('compaction returns the free pages, keeps the contents and reports progress', async () => {
  const state = await new Fixture().fill();
  const before = state.store.compactor.usage();
  expect(before.freeBytes).toBeGreaterThan(before.fileBytes / 2);
  const progress: CompactionProgress[] = [];
  expect(await state.compact((each) => progress.push(each))).toBeUndefined();

  const after = state.store.compactor.usage();
  expect(after.fileBytes).toBeLessThanOrEqual(before.fileBytes - before.freeBytes + MIB / 4);
  expect(statSync(state.file).blocks * 512).toBeLessThan(before.fileBytes / 3);
  expect(progress.map(({ phase }) => phase)).toEqual([
    'waiting',
    'copying',
    'copying',
    'copying',
    'releasing',
  ]);
  expect(progress.at(-1)).toMatchObject({ done: 1_000, total: 1_000 });
  expect(existsSync(join(state.path, 'compaction'))).toBe(false);
  expect(contents(state.store)).toEqual(state.model);
  await state.close();
  expect(contents(new Fixture().store)).toEqual(state.model);
});

test('a file from a machine with another page size keeps its split values', async () => {
  await lmdb.open({ path: join(root, 'state'), pageSize: 8_192, overlappingSync: false }).close();
  const state = new Fixture();
  for (const pages of [1, 2, 3, 4]) state.put(pages, pages * 8_192);
  await state.commit();
  expect(await state.compact()).toBeUndefined();
  expect(contents(state.store)).toEqual(state.model);
  expect(state.store.environment.pageBytes()).toBe(8_192);
});

test('writes during repeated compactions reach the new file', async () => {
  const state = await new Fixture().fill();
  const random = new Prng(1);
  for (let round = 0; round < 3; round++) {
    let isDone = false;
    const result = state.compact().finally(() => {
      isDone = true;
    });
    let commits = 0;
    for (; !isDone; commits++) {
      for (let write = 0; write < 100; write++) {
        const number = random.below(3_200);
        if (random.chance(0.6)) state.delete(number);
        else state.put(number, must(sizes[random.below(sizes.length)], 'a size'), random.below(256));
      }
      expect(await state.commit()).toBeUndefined();
    }
    expect(await result).toBeUndefined();
    expect(commits).toBeGreaterThan(2);
    expect(contents(state.image(`image-${round}`).store)).toEqual(state.model);
  }
});

test('a crash after any step or after the rename leaves the last checkpoint', async () => {
  const state = await new Fixture().fill();
  const images: { readonly image: Fixture; readonly expected: Map<string, string> }[] = [];
  let durable = new Map(state.model);
  const crash = (): void => {
    images.push({ image: state.image(`image-${images.length}`), expected: durable });
  };
  vi.spyOn(directorySync, 'syncDirectory').mockImplementationOnce(async () => crash());
  const failure = await state.compact(({ phase }) => {
    if (phase !== 'copying') return;
    crash();
    state.put(images.length, 900, 255);
    const committed = new Map(state.model);
    void state.commit().then(() => {
      durable = committed;
    });
  });
  expect(failure).toBeUndefined();
  expect(images).toHaveLength(4);
  for (const { image, expected } of images) expect(contents(image.store)).toEqual(expected);
  await state.commit();
  expect(contents(state.image('last').store)).toEqual(state.model);
});

test('records written ahead of a checkpoint are still discarded by a crash after compaction', async () => {
  const state = await new Fixture(undefined, 3_600_000).fill();
  const durable = new Map(state.model);
  state.put(5_000, 10);
  state.store.filled(keyOf(5_000), keyOf(5_001), 1_000 * checkpointLimits.aheadBytesMin);
  state.store.commit(() => {});
  expect(await state.compact()).toBeUndefined();
  expect(state.store.environment.table('records').doesExist(keyOf(5_000))).toBe(true);
  expect(contents(state.image('before').store)).toEqual(durable);
  await state.commit();
  expect(contents(state.image('after').store)).toEqual(state.model);
});

test('compaction first waits for the deletion of released ranges', async () => {
  const state = await new Fixture().fill();
  state.store.release(keyOf(0), keyOf(3_000));
  expect(await state.compact()).toBeUndefined();
  expect(state.store.compactor.usage().fileBytes).toBeLessThan(MIB / 4);
});

test('an open snapshot keeps its view, and the former file until it is closed', async () => {
  const state = await new Fixture().fill();
  const expected = new Map(state.model);
  const { fileBytes } = state.store.compactor.usage();
  const snapshot = must(state.store.snapshot(), 'a snapshot');
  const switched = Promise.withResolvers<void>();
  const result = state.compact(({ phase }) => phase === 'releasing' && switched.resolve());
  await switched.promise;
  for (let round = 0; round < 4; round++) {
    for (let number = 0; number < 300; number++) state.put(number, 900, round);
    await state.commit();
  }
  expect(contents(snapshot)).toEqual(expected);
  expect(contents(must(state.store.snapshot(), 'a snapshot of the new file'))).toEqual(state.model);
  expect(state.store.reusableBytes()).toBeGreaterThanOrEqual(fileBytes);
  snapshot.close();
  expect(await result).toBeUndefined();
  expect(state.store.reusableBytes()).toBeLessThan(fileBytes / 2);
});

test('a snapshot of the former file is closed if the disk needs the space', async () => {
  const state = await new Fixture().fill();
  const snapshot = must(state.store.snapshot(), 'a snapshot');
  state.vacantBytes = storageTuning.snapshotVacantBytesMin - 1;
  expect(await state.compact()).toBeUndefined();
  expect(() => snapshot.get(keyOf(0))).toThrow('free disk space');
});

test('compaction needs space for the data and a reserve', async () => {
  const state = await new Fixture().fill();
  const { fileBytes, freeBytes } = state.store.compactor.usage();
  state.vacantBytes = fileBytes - freeBytes + compactionLimits.reserveBytes - 1;
  expect(await state.compact()).toMatchObject({
    kind: 'no-space',
    message: expect.stringContaining('Enlarge'),
  });
  state.vacantBytes++;
  expect(await state.compact()).toBeUndefined();
});

test('the copy is abandoned if the disk fills up', async () => {
  const state = await new Fixture().fill();
  const { ino } = statSync(state.file);
  const failure = await state.compact(({ phase }) => {
    if (phase === 'copying') state.vacantBytes = compactionLimits.reserveBytes - 1;
  });
  expect(failure?.kind).toBe('no-space');
  expect(statSync(state.file).ino).toBe(ino);
  expect(existsSync(join(state.path, 'compaction'))).toBe(false);
  state.put(1, 5);
  expect(await state.commit()).toBeUndefined();
  expect(contents(state.image('image').store)).toEqual(state.model);
});

test('closing the store abandons the copy and keeps all commits', async () => {
  const state = await new Fixture().fill();
  const failure = await state.compact(({ phase }) => {
    if (phase !== 'copying') return;
    state.put(1, 5);
    void state.commit();
    void state.close();
  });
  expect(failure?.message).toBe('the store is shutting down');
  await state.close();
  expect(existsSync(join(state.path, 'compaction'))).toBe(false);
  expect(contents(new Fixture().store)).toEqual(state.model);
});

test('nothing is committed after a rename that could not be made durable', async () => {
  const state = await new Fixture().fill();
  const durable = new Map(state.model);
  vi.spyOn(directorySync, 'syncDirectory').mockRejectedValueOnce(new Error('EIO'));
  expect((await state.compact())?.kind).toBe('compaction-failed');
  state.put(1, 5);
  expect((await state.commit())?.message).toContain('EIO');
  await state.close();
  expect(contents(new Fixture().store)).toEqual(durable);
});

test.each([
  ['key', (keyAt: number): number => keyAt + 9],
  ['value', (keyAt: number): number => keyAt + 20],
  ['entry count', (keyAt: number, pageBytes: number): number => keyAt - (keyAt % pageBytes) + 20],
])('a corrupt %s ends the compaction and stays detectable', async (_name, offsetOf) => {
  const written = new Fixture();
  for (let number = 0; number < 1_000; number++) written.put(number, 40);
  await written.commit();
  const pageBytes = written.store.environment.pageBytes();
  await written.close();
  const bytes = readFileSync(written.file);
  const at = offsetOf(bytes.indexOf(keyOf(501)), pageBytes);
  bytes.writeUint8(bytes.readUint8(at) ^ 2, at);
  writeFileSync(written.file, bytes);

  const state = new Fixture();
  expect(await state.compact()).toMatchObject({
    kind: 'corrupt',
    message: expect.stringContaining('verify'),
  });
  expect(readFileSync(state.file).equals(bytes)).toBe(true);
  expect(() => state.store.get(keyOf(501))).toThrow('corrupt');
});

test('a data directory stays healthy through a compaction, and drops an unfinished copy at startup', async () => {
  const path = join(root, 'data');
  const open = (): ReturnType<typeof openDataDirectory> =>
    openDataDirectory(path, { storeId: 's1' }, { timers: realTimers });
  const first = await open();
  await first.establish('c1');
  first.stateStore.put(keyOf(1), Uint8Array.of(7));
  await new Promise((resolve) => first.stateStore.commit(resolve, 'soon'));
  let failure: CompactionFailure | undefined | 'running' = 'running';
  first.stateStore.compactor.compact(
    () => {},
    (result) => {
      failure = result;
    },
  );
  for (; failure === 'running'; await pause(0)) expect(first.health.fileFault()).toBeUndefined();
  expect(failure).toBeUndefined();
  expect(first.health.fileFault()).toBeUndefined();
  await first.close();

  mkdirSync(join(path, 'state', 'compaction'));
  writeFileSync(join(path, 'state', 'compaction', 'data.mdb'), 'torn');
  const sync = vi.spyOn(directorySync, 'syncDirectory').mockClear();
  const second = await open();
  onTestFinished(() => second.close());
  // The former process may have ended between the rename and its sync.
  expect(sync).toHaveBeenCalledWith(join(path, 'state'));
  expect(second.stateStore.get(keyOf(1))).toEqual(Uint8Array.of(7));
  expect(existsSync(join(path, 'state', 'compaction'))).toBe(false);
  await new Promise((resolve) => second.stateStore.compactor.compact(() => {}, resolve));
  writeFileSync(join(path, 'state', 'data.mdb'), '');
  expect(second.health.fileFault()).toContain('state/data.mdb was truncated');
});
