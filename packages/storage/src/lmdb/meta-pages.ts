import { closeSync, fstatSync, openSync } from 'node:fs';
import { type ByteView, viewOf } from '@flotilla/base';
import { META_PAGES, u64At } from '../btree/page.ts';
import { readConfirmed } from '../read-errors/read-again.ts';

/** Offsets in an LMDB meta page. The page size occupies an unused field of the free list's descriptor. */
export const MetaField = {
  magic: 24,
  version: 28,
  pageBytes: 48,
  freeList: 48,
  main: 96,
  lastPage: 144,
  transaction: 152,
} as const;
const META_BYTES = 160;
const MAGIC = 0xbeefc0de;

export const PAGE_BYTES_MIN = 4096;

export interface MetaPage {
  readonly number: number;
  /** Valid until meta pages are read again. */
  readonly view: ByteView;
  readonly pageBytes: number;
  readonly transaction: number;
  /** The highest page number that was ever allocated. */
  readonly lastPage: number;
}

export interface MetaPages {
  readonly latest: MetaPage;
  readonly previous: MetaPage;
}

const buffers = [new Uint8Array(META_BYTES), new Uint8Array(META_BYTES)] as const;
const views = [viewOf(buffers[0]), viewOf(buffers[1])] as const;

/**
 * Returns the page size, or throws unless the file starts with two meta pages. Commits alternate between them, and LMDB
 * validates only the first: with the second one zeroed it can silently undo a commit, such as a vote. The `lmdb` package
 * also crashes on a file that it cannot open. Commits never change the checked fields, so a crash cannot either.
 */
export function checkMetaPages(path: string): number {
  const fd = openSync(path, 'r');
  try {
    const { size } = fstatSync(fd);
    if (size < META_PAGES * PAGE_BYTES_MIN) throw new Error(`data.mdb is truncated: it has ${size} bytes`);
    const metas = readMetaPages(fd);
    if (metas === undefined) throw new Error('data.mdb has no valid LMDB header');
    return metas.latest.pageBytes;
  } finally {
    closeSync(fd);
  }
}

/** Reads without the memory map. Returns undefined if either page is missing or they disagree on the page size. */
export function readMetaPages(fd: number): MetaPages | undefined {
  const first = readMetaPage(fd, 0, 0);
  if (first === undefined || first.pageBytes === 0) return undefined;
  const second = readMetaPage(fd, 1, first.pageBytes);
  if (second?.pageBytes !== first.pageBytes) return undefined;
  return second.transaction > first.transaction
    ? { latest: second, previous: first }
    : { latest: first, previous: second };
}

export function usedBytesOf({ lastPage, pageBytes }: MetaPage): number {
  return (lastPage + 1) * pageBytes;
}

function readMetaPage(fd: number, number: 0 | 1, position: number): MetaPage | undefined {
  const view = views[number];
  const bytes = readConfirmed(fd, buffers[number], position);
  if (bytes < META_BYTES || view.getUint32(MetaField.magic, true) !== MAGIC) return undefined;
  return {
    number,
    view,
    pageBytes: view.getUint32(MetaField.pageBytes, true),
    transaction: u64At(view, MetaField.transaction),
    lastPage: u64At(view, MetaField.lastPage),
  };
}
