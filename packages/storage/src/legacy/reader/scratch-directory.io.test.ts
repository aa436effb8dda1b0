import { rmdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { makeScratchDirectory } from './scratch-directory.ts';

const unusable = join(import.meta.filename, 'tmp');

test('an unusable parent is skipped', () => {
  const directory = makeScratchDirectory([unusable, tmpdir()]);
  rmdirSync(directory);
  expect(dirname(directory)).toBe(tmpdir());
});

test('without a usable parent, the error names the cause and the remedy', () => {
  expect(() => makeScratchDirectory([unusable])).toThrow(/tmp \(ENOTDIR\): set TMPDIR/);
});
