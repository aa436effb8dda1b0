import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { openDataDirectory } from '../datadir/data-directory.ts';
import { addressSpace } from '../datadir/process-limits.ts';
import { LmdbEnvironment } from './environment.ts';
import { initialMapBytes } from './map-size.ts';
import { openState, realTimers, type TemporaryDirectory, temporaryDirectory } from './test-harness.ts';

vi.mock(import('../datadir/process-limits.ts'), { spy: true });
vi.mock(import('./map-size.ts'), { spy: true });

const MIB = 1024 * 1024;

let directory: TemporaryDirectory;
beforeEach(() => {
  directory = temporaryDirectory();
});
afterEach(() => {
  vi.resetAllMocks();
  directory.remove();
});

function exhaustAddressSpace(): void {
  vi.mocked(addressSpace).mockReturnValue({ limitBytes: 4096 * MIB, freeBytes: 100 * MIB });
}

test.each([0, 300, 5_000])('under a limit, the map of a %i MiB file covers it and leaves space', (used) => {
  const space = { limitBytes: 10_000 * MIB, freeBytes: 8_000 * MIB };
  const mapped = initialMapBytes('state', used * MIB, space) / MIB;
  expect(mapped).toBeGreaterThan(used + 1_000);
  expect(mapped).toBeLessThan(used + 2_000);
});

test('a limit that is too low is named at open, without advice to discard the data', async () => {
  exhaustAddressSpace();
  await expect(
    openDataDirectory(directory.path, { storeId: 's1' }, { timers: realTimers }),
  ).rejects.toMatchObject({
    problem: 'address-space',
    message: expect.stringMatching(/^the address space limit \(ulimit -v\) of 4096 MiB.*The data is intact/),
  });
});

test('a map grows under an open cursor', async () => {
  vi.mocked(initialMapBytes).mockReturnValueOnce(MIB);
  const environment = new LmdbEnvironment(directory.path);
  const table = environment.table('records');
  const fill = (bytes: number, byte: number): Promise<boolean> =>
    environment.batch(() => {
      for (let at = 1; at <= 100; at++) table.put(Uint8Array.of(at), Buffer.alloc(bytes, byte));
    });
  await fill(1_000, 1);
  const before: unknown[] = [];
  for (const { value } of table.getRange()) {
    if (before.push(value.at(-1)) === 1) await fill(100_000, 2);
  }
  environment.refresh();
  expect(environment.usedBytes()).toBeGreaterThan(8 * MIB);
  expect(before).toEqual(Array(100).fill(1));
  expect([...table.getRange().map(({ value }) => value.at(-1))]).toEqual(Array(100).fill(2));
  await environment.close();
});

test('a commit fails with the cause if the map may have to grow and cannot', async () => {
  vi.mocked(initialMapBytes).mockReturnValueOnce(MIB);
  const store = await openState(directory.path);
  const commit = (key: number): Promise<Error | undefined> => {
    store.put(Uint8Array.of(key), Uint8Array.of(1));
    return new Promise((resolve) => store.commit(resolve));
  };
  expect(await commit(1)).toBeUndefined();
  exhaustAddressSpace();
  expect((await commit(2))?.message).toMatch(/address space limit/);
  await store.close();
});
