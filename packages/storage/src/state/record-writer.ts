import { CorruptionError, compareBytes, EMPTY_BYTES, hexEncode, keyAfter, Scratch } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import { attempt } from '../attempt.ts';
import { correctOneBit } from '../btree/bit-search.ts';
import { type CursorOptions, NO_NODE, TreeCursor } from '../btree/cursor.ts';
import type { Page } from '../btree/page.ts';
import type { PageFile } from '../btree/page-file.ts';
import type { LmdbTable } from '../lmdb/environment.ts';
import { RecordVerifier } from './record-verifier.ts';
import { encodeState, verifiedState } from './state-format.ts';
import type { StateVersion } from './state-version.ts';
import { headBytesOf, TailJoiner } from './value-tails.ts';

/** After a removal LMDB may merge a page with its sibling, and the result with the next one. */
const SIBLING_REACH = 2;
const strict: CursorOptions = { isStrict: true, branchSlots: 16, leafSlots: 32 };

export type TableWriter = Pick<LmdbTable, 'put' | 'remove'>;

export interface RecordWriterOptions {
  readonly file: PageFile;
  readonly hasher: Hasher;
  readonly records: TableWriter;
  readonly tails: TableWriter;
  /** True if the key lies in a released range that is still to be removed. */
  readonly isReleased: (key: Uint8Array) => boolean;
}

/**
 * Writes records inside an LMDB transaction, after checking the committed pages that LMDB will copy. A write through a
 * corrupt page could misplace a key, miss a removal, or produce a valid page that lacks records (decision 62).
 *
 * One flipped bit in a leaf is corrected, so that the replicas which share the leaf can continue. The affected record
 * is then stored without a checksum: reads of it keep failing, but it can be found, overwritten and removed. Other
 * structural corruption throws `CorruptionError`.
 */
export class RecordWriter {
  readonly #options: RecordWriterOptions;
  readonly #verifier: RecordVerifier;
  readonly #records: TreeCursor;
  readonly #tails: TreeCursor;
  readonly #scratch = new Scratch();
  /** Inside a transaction LMDB has copied key and value when `put` returns. */
  readonly #take = (bytes: number): Uint8Array => this.#scratch.take(bytes);
  /** Pages whose siblings this transaction has checked. */
  readonly #siblingsChecked = new Set<number>();
  /** Corrupt keys that this transaction has removed. The committed version still shows them. */
  readonly #corrected = new Set<string>();
  #version: StateVersion;
  /** A store without tails pays nothing for them. */
  #hasTails = false;

  constructor(version: StateVersion, options: RecordWriterOptions) {
    this.#options = options;
    this.#version = version;
    this.#verifier = new RecordVerifier(options.file, options.hasher, version, {
      ...strict,
      repairLeaf: (page, isValid) => this.#repairRecords(page, isValid),
    });
    this.#records = this.#verifier.cursor;
    this.#tails = new TreeCursor(options.file, version.tails, {
      ...strict,
      repairLeaf: (page, isValid) =>
        this.#repair(page, isValid, (index) => this.#isTailValid(page, index)) !== undefined,
    });
  }

  /** A transaction begins on top of `version`. */
  begin(version: StateVersion): void {
    this.#version = version;
    this.#verifier.reset(version);
    this.#tails.reset(version.tails);
    this.#siblingsChecked.clear();
    this.#corrected.clear();
    this.#hasTails = version.tails.depth > 0;
  }

  put(key: Uint8Array, value: Uint8Array): void {
    const { file, hasher, records, tails } = this.#options;
    this.#checkAround(key);
    const stored = encodeState(this.#take, hasher, key, value);
    const headBytes = headBytesOf(stored.length, file.pageBytes);
    if (headBytes === stored.length) {
      this.#removeTail(key);
      records.put(key, stored);
      return;
    }
    this.#tails.seek(key);
    this.#hasTails = true;
    tails.put(key, stored.subarray(headBytes));
    records.put(key, stored.subarray(0, headBytes));
  }

  remove(key: Uint8Array): void {
    if (this.#checkAround(key)) this.#checkSiblings(this.#records);
    this.#removeTail(key);
    this.#options.records.remove(key);
  }

  /** The first committed record of [from, to), whether or not its value is corrupt. */
  first(from: Uint8Array, to: Uint8Array): { readonly key: Uint8Array; readonly bytes: number } | undefined {
    this.#checkAround(from);
    this.#records.seek(from);
    const index = this.#records.next();
    if (index === NO_NODE) return undefined;
    const { leaf } = this.#records;
    const key = leaf.key(index).slice();
    return compareBytes(key, to) < 0 ? { key, bytes: leaf.valueBytes(index) } : undefined;
  }

  /**
   * Removes the first record of a released range. Returns the key to continue from (undefined at the end) and the size of
   * the record. Skips pages that cannot be changed safely: leaking them is better than stopping the store.
   */
  removeFirst(
    from: Uint8Array,
    to: Uint8Array,
  ): { readonly next: Uint8Array | undefined; readonly bytes: number } {
    try {
      const record = this.first(from, to);
      if (record === undefined) return { next: undefined, bytes: 0 };
      this.remove(record.key);
      return { next: keyAfter(record.key), bytes: record.bytes };
    } catch (error) {
      if (!(error instanceof CorruptionError)) throw error;
      attempt(() => this.#records.seek(from));
      const next = this.#records.keyAfterPage();
      const isInside = next !== undefined && compareBytes(from, next) < 0 && compareBytes(next, to) < 0;
      return { next: isInside ? next : undefined, bytes: 0 };
    }
  }

  /** Checks the record with this key, or else both neighbours. True if the key is stored; the cursor is then in its leaf. */
  #checkAround(key: Uint8Array): boolean {
    const cursor = this.#records;
    if (cursor.seek(key)) {
      const index = cursor.next();
      // LMDB frees whatever pages the record refers to.
      cursor.checkOverflow(index);
      return this.#correctKey(index) ? this.#checkAround(key) : true;
    }
    const below = cursor.previous();
    if (this.#correctKey(below)) return this.#checkAround(key);
    if (below !== NO_NODE) cursor.next();
    return this.#correctKey(cursor.next()) ? this.#checkAround(key) : false;
  }

  /**
   * A changed key that still sorts correctly is the only evidence of the original one, and a write next to it would
   * separate the two. True if there was such a key; the cursor has then moved.
   */
  #correctKey(index: number): boolean {
    if (index === NO_NODE || this.#verifier.isKeyVerified(index)) return false;
    const { leaf } = this.#records;
    const stored = leaf.key(index).slice();
    const original = this.#corrected.has(hexEncode(stored)) ? undefined : this.#verifier.originalKey(index);
    if (original === undefined) {
      // Nothing is left to do for this key; do not search again for each write next to it.
      leaf.verified[index] = 1;
      return false;
    }
    this.#checkSiblings(this.#records);
    this.#records.seek(original);
    this.#markCorrupt(original);
    this.#options.records.remove(stored);
    this.#corrected.add(hexEncode(stored));
    return true;
  }

  #markCorrupt(key: Uint8Array): void {
    if (this.#options.isReleased(key)) this.#removeTail(key);
    else this.#options.records.put(key, EMPTY_BYTES);
  }

  #removeTail(key: Uint8Array): void {
    if (!this.#hasTails) return;
    if (this.#tails.seek(key)) this.#checkSiblings(this.#tails);
    this.#options.tails.remove(key);
  }

  #checkSiblings(cursor: TreeCursor): void {
    try {
      for (const key of cursor.siblingKeys(SIBLING_REACH, this.#siblingsChecked)) cursor.seek(key);
    } catch (error) {
      this.#siblingsChecked.clear();
      throw error;
    }
  }

  #repairRecords(page: Page, isValid: () => boolean): boolean {
    const at = this.#repair(page, isValid, (index) => this.#verifier.value(index) !== undefined);
    if (at === undefined) return false;
    const index = page.nodeContaining(at);
    if (index !== undefined) this.#markCorrupt(page.key(index));
    return true;
  }

  /** Corrects the page, also in the file, if exactly one bit explains the corruption. Returns the offset of that bit's byte. */
  #repair(
    page: Page,
    isPageValid: () => boolean,
    isNodeValid: (index: number) => boolean,
  ): number | undefined {
    const at = correctOneBit(page.bytes, (changedAt) => {
      if (!isPageValid()) return false;
      const index = page.nodeContaining(changedAt);
      return index === undefined || isNodeValid(index);
    });
    if (at !== undefined) this.#options.file.writeByte(page.number, at, page.view.getUint8(at));
    return at;
  }

  /** A tail has no checksum of its own: the one in its head covers it. */
  #isTailValid(page: Page, index: number): boolean {
    const { file, hasher } = this.#options;
    const key = page.key(index);
    const head = attempt(() => new TreeCursor(file, this.#version.records).get(key));
    const joiner = new TailJoiner(file.pageBytes, () => this.#tails.value(index));
    return (
      head instanceof Uint8Array &&
      joiner.isHead(head) &&
      verifiedState(hasher, key, joiner.join(key, head)) !== undefined
    );
  }
}
