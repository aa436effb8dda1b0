/**
 * Locates consecutive blocks by key. The footer and the index blocks share this layout:
 *
 *     count u32 | prefix bytes u32 | (offset u32 | bytes u32 | suffix end u32)... | prefix | suffix... | filter
 *
 * The *limit* of a block is above its last key and at most the first key of the next block. It is stored as the common prefix
 * and a suffix. A block covers the keys from the previous limit up to its own. The footer's filter is empty.
 */
import { concatBytes, EMPTY_BYTES, Writer } from '@flotilla/base';
import { BOUND_BYTES_MAX, sharedBytes } from '../keys.ts';
import { type BlockPlace, CHECKSUM_BYTES, malformed } from './format.ts';

const HEADER_WORDS = 2;
const Field = { offset: 0, bytes: 1, suffixEnd: 2 } as const;
const FIELD_COUNT = 3;

export interface IndexedBlock extends BlockPlace {
  readonly limit: Uint8Array;
}

/** Encodes the index of at least one block. */
export function encodeIndex(blocks: readonly IndexedBlock[], filter: Uint8Array = EMPTY_BYTES): Uint8Array {
  const first = (blocks[0] as IndexedBlock).limit;
  const last = (blocks.at(-1) as IndexedBlock).limit;
  const prefixBytes = sharedBytes(first, last, 0, Math.min(first.length, last.length));
  const out = new Writer();
  out.u32(blocks.length);
  out.u32(prefixBytes);
  let suffixEnd = 4 * (HEADER_WORDS + FIELD_COUNT * blocks.length) + prefixBytes;
  for (const { limit, offset, bytes } of blocks) {
    suffixEnd += limit.length - prefixBytes;
    out.u32(offset);
    out.u32(bytes);
    out.u32(suffixEnd);
  }
  out.raw(first.subarray(0, prefixBytes));
  for (const { limit } of blocks) out.raw(limit.subarray(prefixBytes));
  out.raw(filter);
  return out.finish();
}

export class BlockIndex {
  readonly count: number;
  readonly filter: Uint8Array;
  readonly #bytes: Uint8Array;
  readonly #words: Int32Array;
  readonly #prefixAt: number;
  readonly #prefixBytes: number;

  /**
   * `block` holds the verified contents, at a multiple of four in its buffer. All indexed blocks must lie before `offset`, which is its own. Throws
   * `CorruptionError`.
   */
  constructor(block: Uint8Array, offset: number) {
    const end = block.length;
    this.#bytes = block;
    this.#words = new Int32Array(block.buffer, block.byteOffset, end >> 2);
    this.count = this.#words[0] ?? 0;
    this.#prefixBytes = this.#words[1] ?? 0;
    this.#prefixAt = 4 * (HEADER_WORDS + FIELD_COUNT * this.count);
    if (this.count < 1 || this.#prefixBytes < 0 || this.#prefixAt > end) throw malformed('an index');
    for (let at = 0, blocksEnd = 0; at < this.count; at++) {
      const suffixBytes = this.#field(at, Field.suffixEnd) - this.#suffixAt(at);
      const isValid =
        suffixBytes >= 0 &&
        this.#prefixBytes + suffixBytes <= BOUND_BYTES_MAX &&
        this.#field(at, Field.suffixEnd) <= end &&
        this.offsetOf(at) >= blocksEnd &&
        this.bytesOf(at) > CHECKSUM_BYTES;
      blocksEnd = this.endOf(at);
      if (!isValid || blocksEnd > offset) throw malformed('an index');
    }
    this.filter = block.subarray(this.#suffixAt(this.count), end);
  }

  offsetOf(at: number): number {
    return this.#field(at, Field.offset);
  }

  bytesOf(at: number): number {
    return this.#field(at, Field.bytes);
  }

  endOf(at: number): number {
    return this.offsetOf(at) + this.bytesOf(at);
  }

  limitOf(at: number): Uint8Array {
    const prefix = this.#bytes.subarray(this.#prefixAt, this.#prefixAt + this.#prefixBytes);
    return concatBytes(prefix, this.#bytes.subarray(this.#suffixAt(at), this.#suffixAt(at + 1)));
  }

  /** The order of a block's limit relative to `key`: negative, 0 or positive. */
  compareLimit(at: number, key: Uint8Array): number {
    return this.#comparePrefix(key) || this.#compareSuffix(at, key);
  }

  /**
   * The block that covers `key`, or with `isBelow` the one that covers the keys just below it. Returns `count` if the
   * key is beyond all blocks.
   */
  find(key: Uint8Array, isBelow: boolean): number {
    const order = this.#comparePrefix(key);
    if (order !== 0) return order > 0 ? 0 : this.count;
    const orderMin = isBelow ? 0 : 1;
    let low = 0;
    for (let high = this.count; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.#compareSuffix(middle, key) >= orderMin) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  /** Returns 0 if the key starts with the prefix. */
  #comparePrefix(key: Uint8Array): number {
    const bytes = this.#bytes;
    const prefixAt = this.#prefixAt;
    const end = Math.min(this.#prefixBytes, key.length);
    for (let at = 0; at < end; at++) {
      const difference = (bytes[prefixAt + at] as number) - (key[at] as number);
      if (difference !== 0) return difference;
    }
    return this.#prefixBytes - end;
  }

  #compareSuffix(index: number, key: Uint8Array): number {
    const bytes = this.#bytes;
    const end = this.#field(index, Field.suffixEnd);
    let at = this.#suffixAt(index);
    let keyAt = this.#prefixBytes;
    for (; at < end && keyAt < key.length; at++, keyAt++) {
      const difference = (bytes[at] as number) - (key[keyAt] as number);
      if (difference !== 0) return difference;
    }
    return end - at - (key.length - keyAt);
  }

  #suffixAt(at: number): number {
    return at === 0 ? this.#prefixAt + this.#prefixBytes : this.#field(at - 1, Field.suffixEnd);
  }

  #field(at: number, field: number): number {
    return this.#words[HEADER_WORDS + FIELD_COUNT * at + field] as number;
  }
}
