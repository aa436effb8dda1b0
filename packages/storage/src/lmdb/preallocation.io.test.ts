import { statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { LmdbEnvironment } from './environment.ts';
import { Preallocator } from './preallocation.ts';
import { temporaryDirectory } from './test-harness.ts';

const mebibyte = 1024 * 1024;

function open(): { environment: LmdbEnvironment; preallocator: Preallocator } {
  const directory = temporaryDirectory();
  const environment = new LmdbEnvironment(directory.path);
  const preallocator = new Preallocator(directory.path, () => environment.usedBytes());
  onTestFinished(async () => {
    preallocator.close();
    await environment.close();
    directory.remove();
  });
  return { environment, preallocator };
}

test('a hole makes the file longer, takes no space and preserves the data', async () => {
  const { environment, preallocator } = open();
  const table = environment.table('records');
  await environment.batch(() => table.put(Uint8Array.of(1), Uint8Array.of(7)));
  await preallocator.growIfDue();
  const { size, blocks } = statSync(join(environment.path, 'data.mdb'));
  expect(size - environment.usedBytes()).toBeGreaterThanOrEqual(8 * mebibyte);
  expect(blocks * 512).toBeLessThan(mebibyte);
  await preallocator.growIfDue();
  expect(statSync(join(environment.path, 'data.mdb')).size).toBe(size);
  environment.refresh();
  expect(table.get(Uint8Array.of(1))?.[0]).toBe(7);
});
