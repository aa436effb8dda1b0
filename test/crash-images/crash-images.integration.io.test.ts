import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { examine } from './examine.ts';
import { missing, record } from './record.ts';
import { sabotages } from './sabotage.ts';

const why = missing();
if (why !== undefined) console.log(`no images of power cuts: ${why}`);

const seed = 1;
const images = Array.from({ length: 20 }, (_, at) => at + 1);

// Slow where many tests run at once.
const timeout = 120_000;

describe.skipIf(why !== undefined)('on what a power cut leaves of real data files', { timeout }, () => {
  let folder: string;
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'flotilla-crash-'));
    await record(folder, seed, 150);
  }, timeout);
  afterAll(() => rmSync(folder, { recursive: true }));

  test('acknowledged commits are whole, later ones whole or absent, and both stores fit together', async () => {
    expect(await examine({ folder, seed, images: [0, ...images] })).toBeUndefined();
  });

  test.each(Object.keys(sabotages))('a disk that lies is noticed: %s', async (sabotage) => {
    const failed = await examine({ folder, seed, images, sabotage });
    expect(failed?.problem).toBeDefined();
    // A code would be a fault of the checks; LMDB ends a process by a signal.
    expect(failed?.problem).not.toMatch(/ended with \d/);
  });
});
