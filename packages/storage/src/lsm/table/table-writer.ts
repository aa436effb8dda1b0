import { assert, keyAfter, must, putU32 } from '@flotilla/base';
import { VALUE_HEAD_BYTES } from '@flotilla/ports';
import type { KeyRange } from '../../key-range.ts';
import { keyBytesMax } from '../../limits.ts';
import { sharedBytes } from '../keys.ts';
import type { TableFiles } from '../ports.ts';
import type { TableShape } from '../tuning.ts';
import { BlockKind } from './block.ts';
import { BlockFile } from './block-file.ts';
import { encodeIndex, type IndexedBlock } from './block-index.ts';
import { buildFilter, filterHash } from './bloom-filter.ts';
import {
  ENTRY_HEADER_BYTES_MAX,
  HANDLE_BYTES,
  NO_FORMER,
  putEntryHead,
  type TableEntry,
  TOMBSTONE,
} from './entries.ts';
import { CHECKSUM_BYTES, TableFormat, type TableIdentity, type TableInfo } from './format.ts';

/** The size of the write buffer. This and the following sizes are in units of `blockBytes`. */
const BUFFER_BLOCKS = 64;
/** The value blocks of one data block. This bounds the error in the size of a trimmed slice. */
const VALUES_BLOCKS_MAX = 128;
/** The limits in one index, which a lookup may have to read. */
const LIMITS_BLOCKS_MAX = 4;
/** An extent ends once it makes this share of a table obsolete, so that the catalog shows where the obsolete bytes lie. */
const EXTENT_OBSOLETE = { tables: 1 / 16, blocksMin: 8 };
const SEPARATE_BYTES_MIN = 4 * VALUE_HEAD_BYTES;

/** The sizes of the data and of what it makes obsolete. Both count whole keys and values, before compression. */
export interface Usage {
  readonly dataBytes: number;
  /** The tombstones among the entries, and the records in older runs that the entries replace. */
  readonly obsoleteBytes: number;
}

/** Keys of one owner, and the part of the file that holds them. */
export interface Extent extends KeyRange {
  readonly start: number;
  readonly end: number;
  /** Unknown in table format 1. */
  readonly usage?: Usage | undefined;
}

export interface WrittenTable {
  readonly info: TableInfo;
  readonly extents: readonly Extent[];
}

/** Writes one table from entries in ascending order. A table without entries gets no file. */
export class TableWriter {
  readonly #file: BlockFile;
  readonly #identity: TableIdentity;
  readonly #shape: TableShape;
  readonly #isPlain: boolean;
  /** The entries of the open data block, up to `#at`. */
  #block: Uint8Array;
  #at = 0;
  #blockEntries = 0;
  #separateBytes = 0;
  readonly #lastKey = new Uint8Array(keyBytesMax);
  #lastKeyLength = 0;
  #blocks: IndexedBlock[] = [];
  #limitBytes = 0;
  readonly #hashes: Int32Array;
  #sectionEntries = 0;
  readonly #sections: IndexedBlock[] = [];
  readonly #extents: Extent[] = [];
  #extent: { readonly from: Uint8Array; readonly start: number } | undefined;
  #dataBytes = 0;
  #obsoleteBytes = 0;
  readonly #obsoleteBytesMax: number;
  #entries = 0;
  #tombstones = 0;
  #endsExtent = true;

  constructor(files: TableFiles, identity: TableIdentity, shape: TableShape) {
    const { blockBytes, tableBytes } = shape;
    this.#file = new BlockFile(files, identity, BUFFER_BLOCKS * blockBytes);
    this.#identity = identity;
    this.#shape = shape;
    this.#isPlain = identity.format === TableFormat.plain;
    this.#block = new Uint8Array(2 * blockBytes);
    this.#hashes = new Int32Array(shape.sectionBlocks * shape.blockEntriesMax);
    this.#obsoleteBytesMax = this.#isPlain
      ? Number.POSITIVE_INFINITY
      : Math.max(EXTENT_OBSOLETE.tables * tableBytes, EXTENT_OBSOLETE.blocksMin * blockBytes);
  }

  get bytes(): number {
    return this.#file.bytes + this.#at;
  }

  /**
   * Appends an entry. An entry whose value is separate needs its verified `valueBlock`, which is copied without
   * decompression.
   */
  add(entry: TableEntry, valueBlock?: Uint8Array): void {
    const { key, keyLength, valueLength } = entry;
    const lastKey = this.#lastKey;
    const shared = sharedBytes(key, lastKey, 0, Math.min(keyLength, this.#lastKeyLength));
    assert(
      shared < keyLength &&
        (shared === this.#lastKeyLength || (key[shared] as number) > (lastKey[shared] as number)),
      'the keys of a table must ascend',
    );
    const { blockBytes, blockEntriesMax, ownerPrefixBytes } = this.#shape;
    const isLarge = valueLength > Math.max(blockBytes, SEPARATE_BYTES_MIN);
    const isSeparate = entry.isSeparate || (isLarge && !this.#isPlain);
    const storedBytes = isSeparate ? HANDLE_BYTES : Math.max(0, valueLength);
    const bytesMax = ENTRY_HEADER_BYTES_MAX + keyLength + storedBytes;
    const isNewExtent = shared < ownerPrefixBytes || this.#endsExtent;
    const isFull =
      this.#blockEntries === blockEntriesMax ||
      this.#at + bytesMax - shared + CHECKSUM_BYTES > blockBytes ||
      this.#separateBytes >= VALUES_BLOCKS_MAX * blockBytes;
    // The shortest key that separates two blocks keeps long keys out of the index.
    if (isNewExtent || isFull) this.#endBlock(this.#isPlain ? this.#limit() : key.slice(0, shared + 1));
    if (isNewExtent) {
      this.#finishExtent();
      this.#extent = { from: key.slice(0, keyLength), start: this.bytes };
    }
    if (this.#at === 0 && bytesMax > this.#block.length) this.#block = new Uint8Array(2 * bytesMax);
    const omitted = this.#blockEntries === 0 ? 0 : shared;
    const valueAt = putEntryHead(this.#block, this.#at, entry, omitted, isSeparate, this.#identity.format);
    if (isSeparate) this.#addHandle(valueAt, entry, valueBlock);
    else this.#block.set(entry.bytes.subarray(entry.valueAt, entry.valueAt + storedBytes), valueAt);
    this.#at = valueAt + storedBytes;
    for (let at = shared; at < keyLength; at++) lastKey[at] = key[at] as number;
    this.#lastKeyLength = keyLength;
    this.#count(entry);
  }

  /** Starts a new extent with the next entry, even if it has the same owner. */
  endExtent(): void {
    this.#endsExtent = true;
  }

  /** Returns once the file and its name are durable. */
  finish(): WrittenTable | undefined {
    if (this.#entries === 0) return undefined;
    this.#endBlock(this.#limit());
    this.#endSection();
    this.#finishExtent();
    const footerAt = this.#file.add(encodeIndex(this.#sections), BlockKind.index).offset;
    this.#file.sync();
    const counts = { entries: this.#entries, tombstones: this.#tombstones };
    return { info: { ...this.#identity, bytes: this.bytes, footerAt, ...counts }, extents: this.#extents };
  }

  /** Closes the file. It must be called last, also after an error. */
  close(): void {
    this.#file.close();
  }

  #addHandle(at: number, entry: TableEntry, valueBlock: Uint8Array | undefined): void {
    const { bytes, valueAt, valueLength } = entry;
    const place = entry.isSeparate
      ? this.#file.copy(must(valueBlock, 'the block of a separate value'))
      : this.#file.add(bytes.subarray(valueAt, valueAt + valueLength), BlockKind.value);
    this.#block.set(bytes.subarray(valueAt, valueAt + VALUE_HEAD_BYTES), at);
    putU32(this.#block, at + VALUE_HEAD_BYTES, place.offset);
    putU32(this.#block, at + VALUE_HEAD_BYTES + 4, place.bytes);
    this.#separateBytes += valueLength;
  }

  #count({ key, keyLength, valueLength, formerLength }: TableEntry): void {
    this.#hashes[this.#sectionEntries++] = filterHash(key, keyLength);
    this.#blockEntries++;
    this.#entries++;
    this.#dataBytes += keyLength + Math.max(0, valueLength);
    if (formerLength !== NO_FORMER) this.#obsoleteBytes += keyLength + formerLength;
    if (valueLength === TOMBSTONE) {
      this.#tombstones++;
      this.#obsoleteBytes += keyLength;
    }
    this.#endsExtent = this.#obsoleteBytes >= this.#obsoleteBytesMax;
  }

  #limit(): Uint8Array {
    return keyAfter(this.#lastKey.subarray(0, this.#lastKeyLength));
  }

  #finishExtent(): void {
    if (this.#extent === undefined) return;
    const usage = this.#isPlain
      ? undefined
      : { dataBytes: this.#dataBytes, obsoleteBytes: this.#obsoleteBytes };
    const { from, start } = this.#extent;
    this.#extents.push({ from, to: this.#limit(), start, end: this.bytes, usage });
    this.#dataBytes = 0;
    this.#obsoleteBytes = 0;
  }

  #endBlock(limit: Uint8Array): void {
    if (this.#blockEntries === 0) return;
    const { offset, bytes } = this.#file.add(this.#block.subarray(0, this.#at), BlockKind.data);
    const count = this.#blocks.push({ limit, offset, bytes });
    this.#at = 0;
    this.#blockEntries = 0;
    this.#separateBytes = 0;
    this.#limitBytes += limit.length;
    const first = (this.#blocks[0] as IndexedBlock).limit;
    const prefixBytes = sharedBytes(first, limit, 0, Math.min(first.length, limit.length));
    const { sectionBlocks, blockBytes } = this.#shape;
    if (count === sectionBlocks || this.#limitBytes - count * prefixBytes >= LIMITS_BLOCKS_MAX * blockBytes)
      this.#endSection();
  }

  #endSection(): void {
    const limit = this.#blocks.at(-1)?.limit;
    if (limit === undefined) return;
    const filter = buildFilter(this.#hashes.subarray(0, this.#sectionEntries));
    this.#sections.push({ limit, ...this.#file.add(encodeIndex(this.#blocks, filter), BlockKind.index) });
    this.#blocks = [];
    this.#limitBytes = 0;
    this.#sectionEntries = 0;
  }
}
