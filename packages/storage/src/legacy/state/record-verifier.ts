import { CorruptionError, isReadError } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import { attempt } from '../../attempt.ts';
import { type CursorOptions, TreeCursor } from '../../btree/cursor.ts';
import type { PageFile } from '../../btree/page-file.ts';
import { correctOneBit } from './bit-search.ts';
import { keyMatcher, SUM_BYTES, verifiedState } from './state-format.ts';
import type { StateVersion } from './state-version.ts';
import { TailJoiner } from './value-tails.ts';

const LARGE_RECORDS_MAX = 16_384;

/** A cursor over the records of one version, and the checksums of the records in its current leaf. */
export class RecordVerifier {
  readonly cursor: TreeCursor;
  readonly #tails: TreeCursor;
  readonly #joiner: TailJoiner;
  readonly #hasher: Hasher;
  /** Key hashes of verified records by overflow page, so that misses next to a large value do not read it again. */
  readonly #largeRecords = new Map<number, number>();

  constructor(file: PageFile, hasher: Hasher, version: StateVersion, options: CursorOptions) {
    this.cursor = new TreeCursor(file, version.records, options);
    this.#tails = new TreeCursor(file, version.tails, { branchSlots: options.branchSlots ?? 1 });
    this.#joiner = new TailJoiner(file.pageBytes, (key) => this.#tails.get(key));
    this.#hasher = hasher;
  }

  /** The value, valid until the next call; undefined if the record is corrupt. Throws on an I/O error. `key`: the stored key. */
  value(index: number, key: Uint8Array = this.cursor.leaf.key(index)): Uint8Array | undefined {
    try {
      return verifiedState(this.#hasher, key, this.#joiner.join(key, this.cursor.value(index)));
    } catch (error) {
      if (error instanceof CorruptionError && !isReadError(error)) return undefined;
      throw error;
    }
  }

  /** Like `value`, but verifies an inline record only once while its leaf stays cached. */
  cachedValue(index: number, key: Uint8Array): Uint8Array | undefined {
    const { leaf } = this.cursor;
    if (leaf.verified[index] === 1 && leaf.overflow(index) === undefined)
      return leaf.inlineValueFrom(index, SUM_BYTES);
    const value = this.value(index, key);
    if (value !== undefined) leaf.verified[index] = 1;
    return value;
  }

  /** True if the checksum proves that the record was written under its stored key. */
  isKeyVerified(index: number): boolean {
    const { leaf } = this.cursor;
    if (leaf.verified[index] === 1) return true;
    const overflow = leaf.overflow(index);
    const isVerified =
      overflow === undefined ? this.value(index) !== undefined : this.#verifyLarge(index, overflow.number);
    if (isVerified) leaf.verified[index] = 1;
    return isVerified;
  }

  /** Returns the key that a corrupt record was written under, if one bit of the key or of its length has changed. */
  originalKey(index: number): Uint8Array | undefined {
    const { leaf } = this.cursor;
    const stored = attempt(() => this.cursor.value(index));
    if (isReadError(stored)) throw stored;
    if (stored instanceof CorruptionError) return undefined;
    const key = leaf.key(index).slice();
    if (leaf.overflow(index) === undefined) {
      // Nodes are padded to an even size, so the layout check can miss the lowest bit of the length.
      const resized = leaf.key(index, key.length ^ 1);
      if (verifiedState(this.#hasher, resized, leaf.inlineValue(index, resized.length)) !== undefined)
        return resized.slice();
    }
    const matches = this.#joiner.isHead(stored)
      ? (candidate: Uint8Array): boolean => this.value(index, candidate) !== undefined
      : keyMatcher(this.#hasher, stored);
    return correctOneBit(key, () => matches(key)) === undefined ? undefined : key;
  }

  #verifyLarge(index: number, page: number): boolean {
    const keyHash = this.#hasher.hash(this.cursor.leaf.key(index));
    if (this.#largeRecords.get(page) === keyHash) return true;
    if (this.value(index) === undefined) return false;
    if (this.#largeRecords.size === LARGE_RECORDS_MAX) this.#largeRecords.clear();
    this.#largeRecords.set(page, keyHash);
    return true;
  }
}
