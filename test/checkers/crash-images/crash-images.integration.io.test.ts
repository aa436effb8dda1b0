import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { commitImages } from './cuts.ts';
import { examine } from './examine.ts';
import { record, recordingIn, skipReason } from './record.ts';
import { sabotages } from './sabotage.ts';
import { readTrace } from './trace.ts';

const why = skipReason();
if (why !== undefined) console.log(`skipping crash images: ${why}`);

const seed = 1;
const randomImages = Array.from({ length: 20 }, (_, at) => at + 1);

// Slow where many tests run at once.
const timeout = 360_000;

test('without strace, the long suite is skipped and has not passed', () => {
  const args = ['--conditions=flotilla-source', join(import.meta.dirname, 'main.ts')];
  const result = spawnSync(process.execPath, args, { env: { PATH: import.meta.dirname }, encoding: 'utf8' });
  expect(result).toMatchObject({ status: 77, stdout: expect.stringContaining('strace is not installed') });
});

describe.skipIf(why !== undefined)('real data files after a power cut', { timeout }, () => {
  let folder: string;
  let images: readonly number[];
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'flotilla-crash-'));
    await record(folder, seed, 150);
    images = [...randomImages, ...commitImages(readTrace(recordingIn(folder)))];
  }, timeout);
  afterAll(() => rmSync(folder, { recursive: true }));

  test('acknowledged commits survive, later ones are atomic, and log and state are consistent', async () => {
    expect(await examine({ folder, seed, images: [0, ...randomImages.slice(0, 4)] })).toBeUndefined();
  });

  test('the same holds at every commit of the table catalog', { tags: 'release' }, async () => {
    expect(await examine({ folder, seed, images })).toBeUndefined();
  });

  test.each(Object.keys(sabotages))('detects the disk fault %s', { tags: 'release' }, async (sabotage) => {
    const failed = await examine({ folder, seed, images, sabotage });
    expect(failed?.problem).toBeDefined();
    // An exit code means a bug in the checks; an LMDB crash gives a signal.
    expect(failed?.problem).not.toMatch(/ended with \d/);
  });
});
