import { assert, Reader, Writer } from '@flotilla/base';
import { type Hasher, type StateView, scanPage } from '@flotilla/ports';
import { limits, SNAPSHOT_CHUNK_ITEMS_MAX } from '@flotilla/wire';
import { PREFIX_BYTES } from '../replica/layout.ts';

/** The items of a snapshot chunk: keys without the replica's prefix, and their values. */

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
  const next = scanPage(view, from, to, (key, value) => {
    assert(key.length > PREFIX_BYTES, 'a key of a replica is longer than its prefix');
    const suffix = key.subarray(PREFIX_BYTES);
    const isFull = count === SNAPSHOT_CHUNK_ITEMS_MAX || out.length + itemBytes(suffix, value) > bytesMax;
    if (count++ > 0 && isFull) return false;
    out.bytes16(suffix);
    out.bytes32(value);
    return true;
  });
  return { items: out.take(), next };
}

export function itemBytes(suffix: Uint8Array, value: Uint8Array): number {
  return 2 + suffix.length + 4 + value.length;
}

/** Walks the items of a chunk. */
export function readItems(items: Uint8Array, visit: (suffix: Uint8Array, value: Uint8Array) => void): void {
  const from = new Reader(items);
  while (from.remaining > 0) visit(from.bytes16(0xffff), from.bytes32(limits.peerFrameBytes));
}

/** The checksum of one item, used by both ends. */
export function itemDigest(hasher: Hasher, key: Uint8Array, value: Uint8Array): number {
  const keyHash = hasher.hash(key);
  return (keyHash ^ Math.imul(hasher.hash(value), 0x9e3779b1)) >>> 0;
}

/** Adds the checksums of the items to `digest`. */
export function addToDigest(hasher: Hasher, digest: number, items: Uint8Array): number {
  let sum = digest;
  readItems(items, (suffix, value) => {
    sum = (sum + itemDigest(hasher, suffix, value)) >>> 0;
  });
  return sum;
}
