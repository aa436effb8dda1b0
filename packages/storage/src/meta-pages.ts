import { closeSync, openSync, readSync } from 'node:fs';

/** Places in a meta page of LMDB. */
const MAGIC_AT = 24;
const PAGE_BYTES_AT = 48;
const MAGIC = 0xbeefc0de;

/**
 * Throws unless the file begins with two meta pages. Commits are named in them by turns, and LMDB checks only the first:
 * with the second one zeroed it may go back by one commit without a word, and a store would forget its vote. Nor does its
 * library survive a file that cannot be opened. No commit changes what is looked at here, so no crash does.
 * Returns the page size.
 */
export function checkMetaPages(path: string): number {
  const file = openSync(path, 'r');
  try {
    const pageBytes = pageBytesNamedAt(file, 0);
    if (pageBytes > 0 && pageBytesNamedAt(file, pageBytes) === pageBytes) return pageBytes;
    throw new Error('data.mdb does not begin like a database');
  } finally {
    closeSync(file);
  }
}

/** 0 if no meta page lies there. */
function pageBytesNamedAt(file: number, position: number): number {
  const head = new DataView(new ArrayBuffer(PAGE_BYTES_AT + 4));
  readSync(file, head, 0, head.byteLength, position);
  return head.getUint32(MAGIC_AT, true) === MAGIC ? head.getUint32(PAGE_BYTES_AT, true) : 0;
}
