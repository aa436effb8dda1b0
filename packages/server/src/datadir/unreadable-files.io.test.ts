import fs, { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { DataDirectory } from '@flotilla/storage';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { AddressBookFile } from '../address-book-file.ts';
import { checkNotFenced, checkNotRecovering, readJournal } from '../recovery/markers.ts';
import { checkLineageFile, LineageFile } from './lineage-file.ts';

let path: string;
beforeEach(() => {
  path = mkdtempSync(join(tmpdir(), 'flotilla-unreadable-'));
});
afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
  rmSync(path, { recursive: true });
});

function failReads(): void {
  for (const name of ['readFileSync', 'readSync'] as const) {
    vi.spyOn(fs, name).mockImplementation(() => {
      throw Object.assign(new Error('EIO: i/o error, read'), { code: 'EIO' });
    });
  }
  syncBuiltinESMExports();
}

test('an unreadable address book is reset', () => {
  failReads();
  const book = new AddressBookFile(path, { storeId: 's1', incarnation: 'i', address: 'h:7401' }, 5_000);
  expect(book).toMatchObject({ corruption: expect.stringContaining('EIO'), ownVersion: 5 });
});

test('an unreadable lineage file ends the start, which would replace it', () => {
  failReads();
  expect(() => new LineageFile({ path } as DataDirectory, { log: () => {} })).toThrow(
    `${join(path, 'lineage')} cannot be read`,
  );
});

test('a failed read has the path that the finding about the next start shows', () => {
  const file = join(path, 'lineage');
  mkdirSync(file);
  expect(() => checkLineageFile(path)).toThrow(
    expect.objectContaining({ cause: expect.objectContaining({ path: file }) }),
  );
});

test.each([
  ['recovery', checkNotRecovering],
  ['recovery', readJournal],
  ['fenced', checkNotFenced],
])('a failed lookup of the file %s is not taken for its absence (%#)', (name, check) => {
  symlinkSync(name, join(path, name));
  expect(() => check(path)).toThrow('ELOOP');
});

test('an unreadable journal of a recovery is reported with its path', () => {
  writeFileSync(join(path, 'recovery'), '{}');
  failReads();
  expect(() => readJournal(path)).toThrow(`${join(path, 'recovery')} cannot be read`);
});

test('a wrong read does not reset the address book', () => {
  const own = { storeId: 's1', incarnation: 'i', address: 'h:7401' };
  const { ownVersion } = new AddressBookFile(path, own, 5_000);
  const read = vi.spyOn(fs, 'readFileSync').mockReturnValue(Buffer.alloc(64));
  syncBuiltinESMExports();
  expect(new AddressBookFile(path, own, 0)).toMatchObject({
    corruption: undefined,
    ownVersion: ownVersion + 1,
  });
  expect(read).toHaveBeenCalled();
});
