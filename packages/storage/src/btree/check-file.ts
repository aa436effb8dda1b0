import { closeSync, fstatSync, openSync } from 'node:fs';
import { CorruptionError } from '@flotilla/base';
import { checkMetaPages, PAGE_BYTES_MIN, readMetaPages, usedBytesOf } from '../lmdb/meta-pages.ts';
import { Commit } from './commit.ts';
import { TreeCursor } from './cursor.ts';
import { META_PAGES } from './page.ts';
import { PageFile } from './page-file.ts';

/** A start reads the whole log and catalog anyway. The records of an LMDB state are checked page by page as they are read. */
const tablesOf = {
  log: { eager: ['meta', 'replicas', 'hard', 'runs'], lazy: [] },
  'state/tables': { eager: ['meta', 'catalog'], lazy: [] },
  state: { eager: ['meta'], lazy: ['records', 'tails'] },
} as const;

/** Checks the structure of an established data file before LMDB, which trusts every page, opens it. Throws if it is corrupt. */
export function checkDataFile(path: string, environment: keyof typeof tablesOf): void {
  checkFileLength(path);
  const file = new PageFile(path, checkMetaPages(path), 'r');
  try {
    checkPages(file, environment);
  } finally {
    file.close();
  }
}

/** Checks the pages of an open file, between two commits. Throws `CorruptionError`. */
export function checkPages(file: PageFile, environment: keyof typeof tablesOf): void {
  const commit = new Commit(file);
  const { eager, lazy } = tablesOf[environment];
  for (const name of lazy) commit.table(name);
  for (const name of eager) {
    const cursor = new TreeCursor(file, commit.table(name), { isStrict: true });
    for (const index of cursor.all()) cursor.checkOverflow(index);
  }
}

/**
 * Throws `CorruptionError` if a page in use lies beyond the end of the file, because touching such a page through a
 * memory map kills the process with SIGBUS. Returns the bytes that a map must cover.
 */
export function checkFileLength(path: string): number {
  const fd = openSync(path, 'r');
  try {
    const { size } = fstatSync(fd);
    const meta = readMetaPages(fd)?.latest;
    const expected = meta === undefined ? META_PAGES * PAGE_BYTES_MIN : usedBytesOf(meta);
    // LMDB does not write pages that one transaction both allocates and frees, so an intact file can be short too.
    if (size >= expected || (meta !== undefined && isFullyReadable(path, meta.pageBytes))) return expected;
    throw new CorruptionError(`${path} is truncated: it has ${size} bytes, expected at least ${expected}`, {
      file: path,
      size,
      expected,
    });
  } finally {
    closeSync(fd);
  }
}

function isFullyReadable(path: string, pageBytes: number): boolean {
  const file = new PageFile(path, pageBytes, 'r');
  try {
    for (const table of new Commit(file).tables()) {
      const cursor = new TreeCursor(file, table);
      for (const index of cursor.all()) cursor.value(index);
    }
    return true;
  } catch (error) {
    if (error instanceof CorruptionError) return false;
    throw error;
  } finally {
    file.close();
  }
}
