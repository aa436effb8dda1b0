import { markAsUntransferable } from 'node:worker_threads';

/** V8 keeps arrays up to this size on its heap. A longer one with memory of its own costs twenty times as much. */
const HEAP_BYTES_MAX = 64;
/** So those up to this size share a slab. It is small, since one value that is kept keeps all of it. */
const SHARED_BYTES_MAX = 512;
const SLAB_BYTES = 2_048;

let slab = new ArrayBuffer(0);
let slabEnd = 0;

/**
 * A part of a frame for somebody who keeps it. Not from Node's pool of buffers: a clone of the copy would take along
 * whatever the program has left there.
 */
export function copyOutOfFrame(bytes: Uint8Array): Uint8Array {
  if (bytes.length <= HEAP_BYTES_MAX || bytes.length > SHARED_BYTES_MAX) return bytes.slice();
  if (slabEnd + bytes.length > slab.byteLength) {
    slab = new ArrayBuffer(SLAB_BYTES);
    slabEnd = 0;
    // To hand one value over would empty its neighbours.
    markAsUntransferable(slab);
  }
  const copy = new Uint8Array(slab, slabEnd, bytes.length);
  // Each begins where any typed array may.
  slabEnd += 8 * Math.ceil(bytes.length / 8);
  copy.set(bytes);
  return copy;
}
