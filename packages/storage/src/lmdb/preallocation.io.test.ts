import { statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { LmdbEnvironment } from './environment.ts';
import { Preallocator } from './preallocation.ts';
import { temporaryDirectory } from './test-harness.ts';

const mebibyte = 1024 * 1024;

function open(isReady: () => boolean): { environment: LmdbEnvironment; preallocator: Preallocator } {
  const directory = temporaryDirectory();
  const environment = new LmdbEnvironment(directory.path);
  const preallocator = new Preallocator(directory.path, () => environment.usedBytes(), isReady);
  onTestFinished(async () => {
    preallocator.close();
    await environment.close();
    directory.remove();
  });
  return { environment, preallocator };
}

test('a hole makes the file longer, takes no space and preserves the data', async () => {
  const { environment, preallocator } = open(() => true);
  const table = environment.table('records');
  await environment.batch(() => table.put(Uint8Array.of(1), Uint8Array.of(7)));
  expect(preallocator.isDue()).toBe(true);
  await new Promise<void>((done) => preallocator.grow(done));
  expect(preallocator.isDue()).toBe(false);
  const { size, blocks } = statSync(join(environment.path, 'data.mdb'));
  expect(size - environment.usedBytes()).toBeGreaterThanOrEqual(8 * mebibyte);
  expect(blocks * 512).toBeLessThan(mebibyte);
  environment.refresh();
  expect(table.get(Uint8Array.of(1))?.[0]).toBe(7);
});

test('nothing is preallocated before the store is ready or after it is closed', () => {
  let isReady = false;
  const { preallocator } = open(() => isReady);
  expect(preallocator.isDue()).toBe(false);
  isReady = true;
  preallocator.close();
  expect(preallocator.isDue()).toBe(false);
});
