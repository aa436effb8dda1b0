import { mkdtempSync, rmSync, statSync, write } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { FileRoom, type RoomKind } from './file-room.ts';
import { LmdbEnvironment } from './lmdb-environment.ts';

vi.mock(import('node:fs'), async (original) => {
  const real = await original();
  return { ...real, write: vi.fn(real.write) as unknown as typeof write };
});

const mebibyte = 1024 * 1024;
const cleanups: (() => void | Promise<void>)[] = [];

afterEach(async () => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  vi.mocked(write).mockReset();
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

function open(): { environment: LmdbEnvironment; size: () => number } {
  vi.useFakeTimers({ toFake: ['performance'] });
  vi.spyOn(Math, 'random').mockReturnValue(0);
  const path = mkdtempSync(join(tmpdir(), 'flotilla-room-'));
  const environment = new LmdbEnvironment(path);
  cleanups.push(
    () => rmSync(path, { recursive: true }),
    () => environment.close(),
  );
  return { environment, size: () => statSync(join(path, 'data.mdb')).size };
}

function roomOf(
  environment: LmdbEnvironment,
  kind: RoomKind = 'written',
  usedBytes = (): number => environment.usedBytes(),
): FileRoom {
  const room = new FileRoom(
    environment.path,
    () => kind,
    usedBytes,
    () => true,
  );
  cleanups.push(() => room.close());
  return room;
}

async function grow(room: FileRoom): Promise<void> {
  while (room.need() !== 'none') await new Promise<void>((done) => room.grow(done));
}

test('preallocates 8 MiB, the second half in small steps, and preserves the data', async () => {
  const { environment, size } = open();
  const table = environment.table('records');
  const value = new Uint8Array(4096).fill(7);
  const put = (from: number, to: number): Promise<boolean> =>
    environment.batch(() => {
      for (let at = from; at < to; at++) table.put(Uint8Array.of(at >> 8, at & 255), value);
    });
  await put(0, 500);
  const room = roomOf(environment);
  expect(room.need()).toBe('now');
  await grow(room);
  for (let look = 0; look < 15; look++) {
    const before = size();
    vi.advanceTimersByTime(50);
    await grow(room);
    expect(size() - before).toBe(mebibyte / 4);
  }
  vi.advanceTimersByTime(50);
  expect(room.need()).toBe('none');
  expect(size() - environment.usedBytes()).toBeGreaterThanOrEqual(8 * mebibyte);
  const grown = size();
  await put(500, 1_000);
  // The new pages use preallocated space.
  expect(size()).toBe(grown);
  environment.refresh();
  for (let at = 0; at < 1_000; at++) {
    expect(table.get(Uint8Array.of(at >> 8, at & 255))?.every((byte) => byte === 7)).toBe(true);
  }
});

test('a step is written in chunks; a failure waits for all of them and disables preallocation', () => {
  const { environment, size } = open();
  const room = roomOf(environment);
  const pieces: { bytes: number; at: number; end: (failure: Error | null) => void }[] = [];
  vi.mocked(write).mockImplementation((...given: unknown[]) => {
    const [bytes, at, end] = given.slice(3) as [number, number, (failure: Error | null) => void];
    pieces.push({ bytes, at, end });
  });
  const done = vi.fn();
  expect(room.need()).toBe('now');
  room.grow(done);
  expect(pieces.map(({ bytes, at }) => [at - size(), bytes])).toEqual(
    Array.from({ length: 32 }, (_, piece) => [piece * 32_768, 32_768]),
  );
  for (const [piece, { end }] of pieces.entries()) {
    expect(done).not.toHaveBeenCalled();
    end(piece === 0 ? new Error('ENOSPC') : null);
  }
  expect(done).toHaveBeenCalledOnce();
  expect(room.need()).toBe('none');
});

test('a step becomes more likely as space runs out, and certain below half the target', () => {
  const { environment, size } = open();
  let ahead = 0;
  const room = roomOf(environment, 'written', () => size() - ahead);
  vi.mocked(Math.random).mockReturnValue(0.5);
  const needs = [7, 5, 3].map((mebibytes) => {
    ahead = mebibytes * mebibyte;
    vi.advanceTimersByTime(50);
    return room.need();
  });
  expect(needs).toEqual(['none', 'soon', 'now']);
});

test('a hole makes the file longer and takes no space', async () => {
  const { environment, size } = open();
  const room = roomOf(environment, 'hole');
  await grow(room);
  expect(size() - environment.usedBytes()).toBeGreaterThanOrEqual(8 * mebibyte);
  expect(statSync(join(environment.path, 'data.mdb')).blocks * 512).toBeLessThan(mebibyte);
});

test('nothing is preallocated before the store is ready or after it is closed', async () => {
  const { environment } = open();
  const room = new FileRoom(
    environment.path,
    () => 'written',
    () => environment.usedBytes(),
    () => false,
  );
  expect(room.need()).toBe('none');
  room.close();
  expect(room.need()).toBe('none');
});
