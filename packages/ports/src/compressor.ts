/**
 * General-purpose compression of whole messages (zstd). Synchronous, so messages keep their order. Results are plain
 * arrays, whose `slice` copies.
 */
export interface Compressor {
  /** Compresses bytes. Use level 1 for latency-sensitive traffic and 3 for bulk data. */
  compress(bytes: Uint8Array, level: number): Uint8Array;
  /** Returns exactly `rawLength` bytes, or throws `DecodeError`. It never allocates more than that. */
  decompress(bytes: Uint8Array, rawLength: number): Uint8Array;
}
