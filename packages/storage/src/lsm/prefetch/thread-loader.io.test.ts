import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Prng } from '@flotilla/base';
import { expect, onTestFinished, test } from 'vitest';
import { DirectoryFiles } from '../disk/directory-files.ts';
import { tablePath } from '../disk/table-path.ts';
import { ReadLatency } from './read-latency.ts';
import { SLOT_BYTES, SLOTS } from './read-slots.ts';
import { ThreadLoader } from './thread-loader.ts';

test('more loads than slots get their bytes, with open, closed and missing files', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-loader-'));
  const contents = randomBytes(4 * SLOT_BYTES);
  writeFileSync(tablePath(directory, 1), contents);
  const files = new DirectoryFiles(directory);
  const [open, closed] = [files.open(1), files.open(1)];
  closed.close();
  const loader = new ThreadLoader(
    { directory, threadsMax: 4, log: { log: () => {} } },
    new ReadLatency(
      () => 0,
      () => 0,
    ),
  );
  onTestFinished(async () => {
    await loader.close();
    open.close();
    rmSync(directory, { recursive: true });
  });
  const random = new Prng(1);
  const loads = Array.from({ length: 2 * SLOTS }, () =>
    Array.from({ length: 1 + random.below(150) }, () => ({
      table: 1,
      file: [open, closed, undefined][random.below(3)],
      offset: random.below(SLOT_BYTES),
      into: new Uint8Array(1 + random.below(random.chance(0.005) ? 3 * SLOT_BYTES : 2_000)),
    })),
  );
  const missing = { table: 2, file: undefined, offset: 0, into: new Uint8Array(9) };
  await Promise.all(
    loads.map((reads) => new Promise<void>((done) => loader.load([missing, ...reads], done))),
  );
  const wrong = loads
    .flat()
    .filter(({ offset, into }) => !contents.subarray(offset, offset + into.length).equals(into));
  expect(wrong.length).toBe(0);
});
