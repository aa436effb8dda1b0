/**
 * xxh64 with seed 0, without a bigint per call. Used for integrity and placement, never for authentication.
 * `high` and `low` hold the result until the next call.
 */
export interface Hasher {
  /** Hashes the bytes and returns the low half. */
  hash(bytes: Uint8Array): number;
  /** Bits 32 … 63 of the last result, as an unsigned number. */
  readonly high: number;
  /** Bits 0 … 31 of the last result, as an unsigned number. */
  readonly low: number;
}
