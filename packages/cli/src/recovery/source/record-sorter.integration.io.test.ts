import { existsSync, mkdtempSync, readdirSync, readFileSync, readlinkSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { Prng } from '@flotilla/base';
import type { SavedRecord } from '@flotilla/client';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { RecordSorter } from './record-sorter.ts';
import { temporaryFile } from './temporary-file.ts';

let directory: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'flotilla-sorter-'));
  vi.stubEnv('TMPDIR', directory);
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(directory, { recursive: true, force: true });
});

function recordsOf(length: number): SavedRecord[] {
  const random = new Prng(length + 1);
  return Array.from({ length }, (_, at) => ({
    key: Uint8Array.of(random.below(256), at >> 8, at),
    value: new Uint8Array(at % 500 === 7 ? 2 ** 20 : random.below(3) * 500).fill(at),
    expiresAt: random.below(2) * 2 ** 50,
  }));
}

function textOf({ key, value, expiresAt }: SavedRecord): string {
  return `${key.toHex()} ${crc32(value)} ${expiresAt}`;
}

test.each([0, 1, 100, 2_000])('sorts %i records of mixed sizes, in files without names', async (count) => {
  const records = recordsOf(count);
  const expected = records.map(textOf).sort();
  using sorter = new RecordSorter(20_000);
  const feed = async (): Promise<void> => {
    while (records.length > 0) await sorter.add(records.splice(0, 13));
  };
  await Promise.all([feed(), feed()]);
  expect(readdirSync(directory)).toEqual([]);
  expect((await Array.fromAsync(sorter.sorted())).flat().map(textOf)).toEqual(expected);
});

test('needs the temporary directory only above its memory, and names it if it is unusable', async () => {
  rmSync(directory, { recursive: true });
  using sorter = new RecordSorter(20_000);
  await sorter.add(recordsOf(5));
  await expect(sorter.add(recordsOf(10))).rejects.toThrow(/cannot use a temporary file in .*Set TMPDIR/);
});

test.runIf(process.platform === 'linux')(
  'a temporary file is encrypted, and is read at any position',
  async () => {
    const file = temporaryFile();
    file.write(21, Buffer.from('a secret value'));
    file.write(5, Buffer.from('the key, before '));
    const into = Buffer.alloc(15);
    await file.read(14, into);
    expect(into.toString()).toBe('before a secret');
    const stored = readdirSync('/proc/self/fd')
      .map((fd) => `/proc/self/fd/${fd}`)
      .filter((path) => existsSync(path) && readlinkSync(path).startsWith(directory));
    expect(stored.map((path) => readFileSync(path).includes('secret'))).toEqual([false]);
    file.close();
  },
);
