import { mkdtempSync, rmSync, statSync, write } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { LmdbEnvironment } from './environment.ts';
import { type PreallocationKind, Preallocator } from './preallocation.ts';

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

function preallocatorOf(
  environment: LmdbEnvironment,
  kind: PreallocationKind = 'written',
  usedBytes = (): number => environment.usedBytes(),
): Preallocator {
  const preallocator = new Preallocator(
    environment.path,
    () => kind,
    usedBytes,
    () => true,
  );
  cleanups.push(() => preallocator.close());
  return preallocator;
}

async function grow(preallocator: Preallocator): Promise<void> {
  while (preallocator.need() !== 'none') await new Promise<void>((done) => preallocator.grow(done));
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
  const preallocator = preallocatorOf(environment);
  expect(preallocator.need()).toBe('now');
  await grow(preallocator);
  for (let check = 0; check < 15; check++) {
    const before = size();
    vi.advanceTimersByTime(50);
    await grow(preallocator);
    expect(size() - before).toBe(mebibyte / 4);
  }
  vi.advanceTimersByTime(50);
  expect(preallocator.need()).toBe('none');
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
  const preallocator = preallocatorOf(environment);
  const chunks: { bytes: number; at: number; end: (failure: Error | null) => void }[] = [];
  vi.mocked(write).mockImplementation((...given: unknown[]) => {
    const [bytes, at, end] = given.slice(3) as [number, number, (failure: Error | null) => void];
    chunks.push({ bytes, at, end });
  });
  const done = vi.fn();
  expect(preallocator.need()).toBe('now');
  preallocator.grow(done);
  expect(chunks.map(({ bytes, at }) => [at - size(), bytes])).toEqual(
    Array.from({ length: 32 }, (_, chunk) => [chunk * 32_768, 32_768]),
  );
  for (const [chunk, { end }] of chunks.entries()) {
    expect(done).not.toHaveBeenCalled();
    end(chunk === 0 ? new Error('ENOSPC') : null);
  }
  expect(done).toHaveBeenCalledOnce();
  expect(preallocator.need()).toBe('none');
});

test('a step becomes more likely as space runs out, and certain below half the target', () => {
  const { environment, size } = open();
  let ahead = 0;
  const preallocator = preallocatorOf(environment, 'written', () => size() - ahead);
  vi.mocked(Math.random).mockReturnValue(0.5);
  const needs = [7, 5, 3].map((mebibytes) => {
    ahead = mebibytes * mebibyte;
    vi.advanceTimersByTime(50);
    return preallocator.need();
  });
  expect(needs).toEqual(['none', 'soon', 'now']);
});

test('a hole makes the file longer and takes no space', async () => {
  const { environment, size } = open();
  const preallocator = preallocatorOf(environment, 'hole');
  await grow(preallocator);
  expect(size() - environment.usedBytes()).toBeGreaterThanOrEqual(8 * mebibyte);
  expect(statSync(join(environment.path, 'data.mdb')).blocks * 512).toBeLessThan(mebibyte);
});

test('nothing is preallocated before the store is ready or after it is closed', async () => {
  const { environment } = open();
  const preallocator = new Preallocator(
    environment.path,
    () => 'written',
    () => environment.usedBytes(),
    () => false,
  );
  expect(preallocator.need()).toBe('none');
  preallocator.close();
  expect(preallocator.need()).toBe('none');
});
