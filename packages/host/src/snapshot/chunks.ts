import { assert, Writer } from '@flotilla/base';
import { type Hasher, type StateView, scanPage, writeRecord } from '@flotilla/ports';
import { SNAPSHOT_CHUNK_ITEMS_MAX } from '@flotilla/wire';
import { PREFIX_BYTES } from '../replica/layout.ts';

/** The items of a snapshot chunk: keys without the replica's prefix, and their values, encoded as `SortedRecords`. */

export interface Chunk {
  readonly items: Uint8Array;
  /** The first key of the next chunk. */
  readonly next: Uint8Array | undefined;
  /** Covers all items of the snapshot up to the end of this chunk. */
  readonly digest: number;
}

/** Encodes as many items of [from, to) as fit into `bytesMax`, but at least one. */
export function scanItems(
  view: StateView,
  from: Uint8Array,
  to: Uint8Array | undefined,
  bytesMax: number,
): Omit<Chunk, 'digest'> {
  const out = new Writer(Math.max(bytesMax, 64));
  let count = 0;
  const take = (key: Uint8Array, value: Uint8Array): boolean => {
    assert(key.length > PREFIX_BYTES, 'a key of a replica is longer than its prefix');
    const suffix = key.subarray(PREFIX_BYTES);
    const isFull = count === SNAPSHOT_CHUNK_ITEMS_MAX || out.length + itemBytes(suffix, value) > bytesMax;
    if (count++ > 0 && isFull) return false;
    writeRecord(out, suffix, value);
    return true;
  };
  const next = scanPage(view, from, to, take, { isBulk: true });
  return { items: out.take(), next };
}

function itemBytes(suffix: Uint8Array, value: Uint8Array): number {
  return 2 + suffix.length + 4 + value.length;
}

const ODD_MULTIPLIER = 0x9e3779b1;

/** Adds a chunk's items to `digest`. Both ends use it. */
export function addToDigest(hasher: Hasher, digest: number, items: Uint8Array): number {
  return (Math.imul(digest, ODD_MULTIPLIER) + hasher.hash(items)) >>> 0;
}
