const SLAB_BYTES = 16_384;
const SHARED_BYTES_MAX = 2_048;

let slab = new ArrayBuffer(0);
let slabEnd = 0;

/**
 * Allocates zeroed bytes for one request or reply. Small arrays share a buffer, because allocating and freeing a buffer costs
 * more than encoding a request. The bytes are never reused, but an array that is retained keeps the whole buffer in memory.
 */
export function allocateShortLived(length: number): Uint8Array {
  if (length > SHARED_BYTES_MAX) return new Uint8Array(length);
  if (slabEnd + length > slab.byteLength) {
    slab = new ArrayBuffer(SLAB_BYTES);
    slabEnd = 0;
  }
  const bytes = new Uint8Array(slab, slabEnd, length);
  slabEnd += length;
  return bytes;
}
