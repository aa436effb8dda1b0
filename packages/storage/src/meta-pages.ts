import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { META_PAGES } from './btree/page.ts';

/** Places in a meta page of LMDB. */
const MAGIC_AT = 24;
const PAGE_BYTES_AT = 48;
const ROOTS_AT = [88, 136];
const LAST_PAGE_AT = 144;
const TRANSACTION_AT = 152;
const MAGIC = 0xbeefc0de;

export const PAGE_BYTES_MIN = 4096;

export interface MetaPage {
  readonly pageBytes: number;
  readonly transactionId: number;
  /** Up to the end of the last page that was ever allocated. */
  readonly usedBytes: number;
  /** Root page numbers of the free list and of the main tree. */
  readonly roots: readonly number[];
}

const head = Buffer.alloc(TRANSACTION_AT + 8);

/**
 * Throws unless the file begins with two meta pages. Commits are named in them by turns, and LMDB checks only the first:
 * with the second one zeroed it may go back by one commit without a word, and a store would forget its vote. Nor does its
 * library survive a file that cannot be opened. No commit changes what is looked at here, so no crash does.
 * Returns the page size.
 */
export function checkMetaPages(path: string): number {
  const file = openSync(path, 'r');
  try {
    const pageBytes = metaPageAt(file, 0)?.pageBytes ?? 0;
    const { size } = fstatSync(file);
    if (size < META_PAGES * PAGE_BYTES_MIN) throw new Error(`data.mdb is truncated: it has ${size} bytes`);
    if (pageBytes > 0 && metaPageAt(file, pageBytes)?.pageBytes === pageBytes) return pageBytes;
    throw new Error('data.mdb does not begin like a database');
  } finally {
    closeSync(file);
  }
}

/** The newer of the two meta pages, read without the memory map. Undefined if either is missing. */
export function readMetaPage(file: number): MetaPage | undefined {
  const first = metaPageAt(file, 0);
  const second = first && metaPageAt(file, first.pageBytes);
  if (first === undefined || second === undefined) return undefined;
  return second.transactionId > first.transactionId ? second : first;
}

function metaPageAt(file: number, position: number): MetaPage | undefined {
  const bytes = readSync(file, head, 0, head.length, position);
  if (bytes < head.length || head.readUInt32LE(MAGIC_AT) !== MAGIC) return undefined;
  const pageBytes = head.readUInt32LE(PAGE_BYTES_AT);
  return {
    pageBytes,
    transactionId: u64At(head, TRANSACTION_AT),
    usedBytes: (u64At(head, LAST_PAGE_AT) + 1) * pageBytes,
    roots: ROOTS_AT.map((at) => u64At(head, at)),
  };
}

export function u64At(bytes: Buffer, at: number): number {
  return Number(bytes.readBigUInt64LE(at));
}
