import { markAsUntransferable } from 'node:worker_threads';

/**
 * V8 allocates arrays up to this size on its heap. A separate backing store costs about twenty times as much.
 */
const HEAP_BYTES_MAX = 64;
/**
 * Larger copies up to this size share a slab. Slabs are small because one retained value retains the whole
 * slab. Only Node.js can be relied on to protect a slab: in Bun, `markAsUntransferable` throws.
 */
const SHARED_BYTES_MAX = 'bun' in process.versions || 'deno' in process.versions ? 0 : 512;
const SLAB_BYTES = 2_048;

let slab = new ArrayBuffer(0);
let slabEnd = 0;

/**
 * Copies part of a frame so that the caller can retain it. Avoids Node's buffer pool, because a structured
 * clone of the copy would include unrelated pool contents.
 */
export function copyOutOfFrame(bytes: Uint8Array): Uint8Array {
  if (bytes.length <= HEAP_BYTES_MAX || bytes.length > SHARED_BYTES_MAX) return bytes.slice();
  if (slabEnd + bytes.length > slab.byteLength) {
    slab = new ArrayBuffer(SLAB_BYTES);
    slabEnd = 0;
    // Transferring one value would detach all others in the slab.
    markAsUntransferable(slab);
  }
  const copy = new Uint8Array(slab, slabEnd, bytes.length);
  // Align to 8 bytes, which suits every typed array.
  slabEnd += 8 * Math.ceil(bytes.length / 8);
  copy.set(bytes);
  return copy;
}
