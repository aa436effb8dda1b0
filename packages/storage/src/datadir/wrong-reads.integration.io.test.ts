import fs, { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { basename, join } from 'node:path';
import { must } from '@flotilla/base';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { type TemporaryDirectory, temporaryDirectory } from '../lmdb/test-harness.ts';
import { BLOCK_BYTES, FRAME_HEADER_BYTES } from '../wal/frame.ts';
import { openSegment } from '../wal/open-segment.ts';
import { segmentPath } from '../wal/segment.ts';
import { SegmentGuard } from '../wal/segment-guard.ts';
import { readStoredLogs } from '../wal/stored-logs.ts';
import {
  allEntries,
  changeSegment,
  commit,
  entriesOf,
  flipBit,
  recover,
  storedBatch,
} from '../wal/test-harness.ts';
import { keepDiscardedFrame } from './discarded-frames.ts';
import { digestOf, fill, keyOf, withDirectory } from './test-harness.ts';

const group = { gid: 1, incarnation: 1 };
const original = { readSync: fs.readSync, readFileSync };

let temporary: TemporaryDirectory;
let path: string;
let wal: string;
let events: unknown[][];
const log = { log: (...event: unknown[]): void => void events.push(event) };

beforeEach(async () => {
  temporary = temporaryDirectory();
  path = join(temporary.path, 'data');
  wal = join(path, 'wal');
  events = [];
  await fill(path, 4, 3);
  await withDirectory(path, async ({ logStore }) => {
    for (const entry of entriesOf(10, 13)) await commit(logStore, { group, entries: [entry] });
  });
});
afterEach(() => {
  restoreReads();
  temporary.remove();
});

function restoreReads(): void {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
}

/** Lets `change` alter the result of each read. `file` is a path or a descriptor. */
function interceptReads(change: (bytes: Uint8Array, file: unknown) => void): void {
  let isReadingFile = false;
  vi.spyOn(fs, 'readSync').mockImplementation((...call: unknown[]) => {
    const count: number = Reflect.apply(original.readSync, fs, call);
    const at = typeof call[2] === 'number' ? call[2] : 0;
    if (!isReadingFile) change((call[1] as Uint8Array).subarray(at, at + count), call[0]);
    return count;
  });
  const readFile = (file: string, encoding?: BufferEncoding): Buffer | string => {
    isReadingFile = true;
    try {
      const bytes = original.readFileSync(file);
      if (String(file).startsWith(temporary.path)) change(bytes, file);
      return encoding === undefined ? bytes : bytes.toString(encoding);
    } finally {
      isReadingFile = false;
    }
  };
  vi.spyOn(fs, 'readFileSync').mockImplementation(readFile as never);
  vi.spyOn(fs.promises, 'readFile').mockImplementation((async (file: string, encoding?: BufferEncoding) =>
    readFile(file, encoding)) as never);
  syncBuiltinESMExports();
}

/** Starts a copy of the directory, reads everything, commits to the log and the state, and checks the files. */
function useCopy(): Promise<unknown> {
  const copy = join(temporary.path, 'copy');
  rmSync(copy, { recursive: true, force: true });
  cpSync(path, copy, { recursive: true });
  return withDirectory(copy, async ({ logStore, stateStore, health }) => {
    await commit(logStore, { group, entries: entriesOf(14, 14) });
    stateStore.put(keyOf(4, 0), Uint8Array.of(1));
    const failure = await new Promise((resolve) => stateStore.commit(resolve, 'soon'));
    expect([failure, health.fileFault(), await health.identityWarning()]).toEqual([
      undefined,
      undefined,
      undefined,
    ]);
    return [allEntries(logStore, group), digestOf(stateStore)];
  });
}

test.each<[string, (bytes: Uint8Array) => unknown]>([
  ['is all zeros', (bytes) => bytes.fill(0)],
  ['has a wrong end', (bytes) => bytes.fill(1, bytes.length >> 2)],
  ['has a wrong number near its end', (bytes) => bytes.subarray(-7, -6).fill(9)],
])('no single read that %s changes the data or stops the store', async (_, corrupt) => {
  const expected = await useCopy();
  // Each run corrupts one read in 13, so that 13 runs reach every position and each repeated read is correct.
  const period = 13;
  let [reads, phase, wrong] = [0, 0, 0];
  interceptReads((bytes) => {
    if (reads++ % period !== phase) return;
    wrong++;
    corrupt(bytes);
  });
  for (; phase < period; phase++) {
    reads = 0;
    expect(await useCopy(), `phase ${phase}`).toEqual(expected);
  }
  expect(wrong).toBeGreaterThan(100);
});

test('a wrong read of a batch in an earlier segment does not make its log corrupt', async () => {
  const { segment, offset } = storedBatch(wal, group, 0);
  await withDirectory(path, async ({ logStore }) => {
    for (const entry of entriesOf(14, 53))
      await commit(logStore, { group, entries: [{ ...entry, data: new Uint8Array(500_000) }] });
  });
  expect(storedBatch(wal, group, -1).segment).toBeGreaterThan(segment);
  interceptReads((bytes, file) => {
    if (file === segmentPath(wal, segment)) bytes[offset] = ~(bytes[offset] as number);
  });
  const { groups, misreadSegments } = recover(wal);
  expect(groups.flatMap(({ log }) => log.corruption ?? [])).toEqual([]);
  expect(misreadSegments).toEqual([segment]);
});

describe('if the page cache holds zeros', () => {
  /** Only direct reads, which use resizable buffers, are correct. */
  const isCached = ({ buffer }: Uint8Array): boolean => Reflect.get(buffer, 'resizable') !== true;

  test.each([0, -1])(
    'from batch %i to the end of its segment, a start finds every entry and warns',
    async (at) => {
      const { segment, offset } = storedBatch(wal, group, at);
      interceptReads((bytes, file) => {
        if (file === segmentPath(wal, segment)) bytes.fill(0, offset & -BLOCK_BYTES);
      });
      expect(await withDirectory(path, ({ logStore }) => allEntries(logStore, group), { log })).toEqual(
        entriesOf(1, 13),
      );
      expect(events).toEqual([['warn', 'log-reads-differ', { segment }]]);
    },
  );

  test('an open log is still read, and later written', () =>
    withDirectory(path, async ({ logStore }) => {
      interceptReads((bytes) => isCached(bytes) && bytes.fill(0));
      expect([logStore.fileFault(), allEntries(logStore, group)]).toEqual([undefined, entriesOf(1, 13)]);
      restoreReads();
      await commit(logStore, { group, entries: entriesOf(14, 14) });
    }));

  test('at a start, the log does not appear overwritten once the cache is correct', () => {
    interceptReads((bytes) => isCached(bytes) && bytes.length === FRAME_HEADER_BYTES && bytes.fill(0));
    const { segments, last } = recover(wal);
    const file = openSegment(wal, must(segments.at(-1), 'a segment'), must(last, 'a frame').offset);
    restoreReads();
    const guard = new SegmentGuard(wal);
    guard.watch(file, file.head, must(last, 'a frame').offset);
    expect(guard.check([])).toBeUndefined();
    fs.closeSync(file.fd);
  });

  test('a recovery finds no corrupt batch', () => {
    interceptReads((bytes) => isCached(bytes) && bytes.fill(0));
    const batches = readStoredLogs(wal).flatMap((stored) => [...stored.runs()]);
    expect(batches.flatMap(({ entries }) => entries)).toEqual(entriesOf(1, 13));
  });
});

describe('an incomplete last frame', () => {
  let position: { segment: number; offset: number };
  beforeEach(() => {
    const batch = storedBatch(wal, group, -1);
    position = { segment: batch.segment, offset: batch.offset & -BLOCK_BYTES };
    // Remove the empty frames after it, as if the store had crashed.
    const later = recover(wal).segments.filter(({ number }) => number >= batch.segment);
    for (const { number } of later) {
      const end = BLOCK_BYTES + (number === batch.segment ? position.offset : 0);
      changeSegment(wal, number, (file) => file.fill(0, end));
    }
    rmSync(segmentPath(wal, batch.segment + 2), { force: true });
    flipBit(wal, batch);
  });
  const lastIndex = (): Promise<number> =>
    withDirectory(path, ({ logStore }) => logStore.span(group).last, { log });

  test('is copied before it is erased, and reported once', async () => {
    const { segment, offset } = position;
    const frame = readFileSync(segmentPath(wal, segment)).subarray(offset, offset + BLOCK_BYTES);
    expect([await lastIndex(), await lastIndex()]).toEqual([12, 12]);
    const copy = join(path, 'discarded', must(readdirSync(join(path, 'discarded'))[0], 'a copy'));
    expect(events).toEqual([['warn', 'log-tail-discarded', { ...position, copy }]]);
    expect(readFileSync(copy)).toEqual(frame);
  });

  test('does not prevent a start if the copy fails', async () => {
    writeFileSync(join(path, 'discarded'), '');
    expect(await lastIndex()).toBe(12);
    expect(events[0]?.[2]).toEqual({ ...position, notCopied: expect.stringContaining('EEXIST') });
  });

  test('is not copied to a nearly full disk', async () => {
    const sample = Object.assign(fs.statfsSync(path), { bavail: 256, bfree: 256 });
    vi.spyOn(fs, 'statfsSync').mockReturnValue(sample);
    syncBuiltinESMExports();
    expect(await lastIndex()).toBe(12);
    expect(events[0]?.[2]).toEqual({ ...position, notCopied: 'the disk is nearly full' });
  });
});

test('every discarded frame is kept once', async () => {
  const names = new Set<string>();
  for (const segment of [8, 9, 10, 11, 12, 12]) {
    const kept = await keepDiscardedFrame(path, { segment, offset: BLOCK_BYTES, bytes: Uint8Array.of(1) });
    names.add('copy' in kept ? basename(kept.copy) : kept.notCopied);
    expect(readdirSync(join(path, 'discarded')).sort()).toEqual([...names]);
  }
  expect(names.size).toBe(5);
});
