import { assert, keyAfter } from '@flotilla/base';
import type { KeyRange } from '../../key-range.ts';
import { keyBytesMax } from '../../limits.ts';
import { sharedBytes } from '../keys.ts';
import type { TableFiles, WritableFile } from '../ports.ts';
import type { TableShape } from '../tuning.ts';
import { encodeIndex, type IndexedBlock } from './block-index.ts';
import { buildFilter, filterHash } from './bloom-filter.ts';
import { ENTRY_HEADER_BYTES_MAX, putEntry, type TableEntry, valueOfEntry } from './entries.ts';
import { CHECKSUM_BYTES, sealBlock, type TableIdentity, type TableInfo } from './format.ts';

/** Blocks per write to the file. */
const BUFFER_BLOCKS = 64;

/** Keys of one owner, and the part of the file that holds them. */
export interface Extent extends KeyRange {
  readonly start: number;
  readonly end: number;
}

export interface WrittenTable {
  readonly info: TableInfo;
  readonly extents: readonly Extent[];
}

/** Writes one table from entries in ascending order. A table without entries gets no file. */
export class TableWriter {
  readonly #files: TableFiles;
  readonly #identity: TableIdentity;
  readonly #shape: TableShape;
  #file: WritableFile | undefined;
  #buffer: Uint8Array;
  /** The file offset of the buffer. */
  #writtenBytes = 0;
  /** The open block lies between these positions of the buffer. */
  #blockAt = 0;
  #at = 0;
  #blockEntries = 0;
  readonly #lastKey = new Uint8Array(keyBytesMax);
  #lastKeyLength = 0;
  #blocks: IndexedBlock[] = [];
  readonly #hashes: Int32Array;
  #sectionEntries = 0;
  readonly #sections: IndexedBlock[] = [];
  /** The first key and offset of each owner, and the limit of the one before. */
  readonly #owners: { readonly from: Uint8Array; readonly start: number; readonly previous: Uint8Array }[] =
    [];
  #entries = 0;
  #tombstones = 0;
  #endsExtent = true;

  constructor(files: TableFiles, identity: TableIdentity, shape: TableShape) {
    this.#files = files;
    this.#identity = identity;
    this.#shape = shape;
    this.#buffer = new Uint8Array(BUFFER_BLOCKS * shape.blockBytes);
    this.#hashes = new Int32Array(shape.sectionBlocks * shape.blockEntriesMax);
  }

  get bytes(): number {
    return this.#writtenBytes + this.#at;
  }

  add(entry: TableEntry): void {
    const { key, keyLength } = entry;
    const lastKey = this.#lastKey;
    const shared = sharedBytes(key, lastKey, 0, Math.min(keyLength, this.#lastKeyLength));
    assert(
      shared < keyLength &&
        (shared === this.#lastKeyLength || (key[shared] as number) > (lastKey[shared] as number)),
      'the keys of a table must ascend',
    );
    const value = valueOfEntry(entry);
    const bytesMax = ENTRY_HEADER_BYTES_MAX + keyLength + (value?.length ?? 0) + CHECKSUM_BYTES;
    const { blockBytes, blockEntriesMax, ownerPrefixBytes } = this.#shape;
    const isNewOwner = shared < ownerPrefixBytes || this.#endsExtent;
    this.#endsExtent = false;
    const isFull =
      this.#blockEntries === blockEntriesMax || this.#at - this.#blockAt + bytesMax - shared > blockBytes;
    if (isNewOwner || isFull) this.#endBlock();
    if (isNewOwner)
      this.#owners.push({ from: key.slice(0, keyLength), start: this.bytes, previous: this.#limit() });
    this.#reserve(bytesMax);
    this.#at = putEntry(this.#buffer, this.#at, key, keyLength, this.#blockEntries === 0 ? 0 : shared, value);
    for (let at = shared; at < keyLength; at++) lastKey[at] = key[at] as number;
    this.#lastKeyLength = keyLength;
    this.#hashes[this.#sectionEntries++] = filterHash(key, keyLength);
    this.#blockEntries++;
    this.#entries++;
    if (value === undefined) this.#tombstones++;
  }

  /** Starts a new extent with the next entry, even if it has the same owner. */
  endExtent(): void {
    this.#endsExtent = true;
  }

  /** Returns once the file and its name are durable. */
  finish(): WrittenTable | undefined {
    if (this.#entries === 0) return undefined;
    this.#endBlock();
    this.#endSection();
    const footerAt = this.#addIndex(encodeIndex(this.#sections)).offset;
    this.#writeBlocks().sync();
    this.#files.syncDirectory();
    const extents = this.#owners.map(({ from, start }, at): Extent => {
      const next = this.#owners[at + 1];
      return { from, to: next?.previous ?? this.#limit(), start, end: next?.start ?? footerAt };
    });
    const counts = { entries: this.#entries, tombstones: this.#tombstones };
    return { info: { ...this.#identity, bytes: this.bytes, footerAt, ...counts }, extents };
  }

  /** Must be called last, also after an error. */
  close(): void {
    this.#file?.close();
  }

  #limit(): Uint8Array {
    return keyAfter(this.#lastKey.subarray(0, this.#lastKeyLength));
  }

  #endBlock(): void {
    if (this.#blockEntries === 0) return;
    this.#at += CHECKSUM_BYTES;
    this.#blockEntries = 0;
    if (this.#blocks.push(this.#seal()) === this.#shape.sectionBlocks) this.#endSection();
  }

  #endSection(): void {
    if (this.#blocks.length === 0) return;
    const filter = buildFilter(this.#hashes.subarray(0, this.#sectionEntries));
    this.#sections.push(this.#addIndex(encodeIndex(this.#blocks, filter)));
    this.#blocks = [];
    this.#sectionEntries = 0;
  }

  #addIndex(block: Uint8Array): IndexedBlock {
    this.#reserve(block.length);
    this.#buffer.set(block, this.#at);
    this.#at += block.length;
    return this.#seal();
  }

  #seal(): IndexedBlock {
    const block = this.#buffer.subarray(this.#blockAt, this.#at);
    const offset = this.#writtenBytes + this.#blockAt;
    sealBlock(block, this.#identity, offset);
    this.#blockAt = this.#at;
    return { limit: this.#limit(), offset, bytes: block.length };
  }

  #reserve(bytes: number): void {
    if (this.#at + bytes <= this.#buffer.length) return;
    this.#writeBlocks();
    if (this.#at + bytes <= this.#buffer.length) return;
    const grown = new Uint8Array(2 * (this.#at + bytes));
    grown.set(this.#buffer.subarray(0, this.#at));
    this.#buffer = grown;
  }

  /** Writes the sealed blocks, and moves the open one to the start of the buffer. */
  #writeBlocks(): WritableFile {
    this.#file ??= this.#files.create(this.#identity.number);
    this.#file.append(this.#buffer.subarray(0, this.#blockAt));
    this.#buffer.copyWithin(0, this.#blockAt, this.#at);
    this.#writtenBytes += this.#blockAt;
    this.#at -= this.#blockAt;
    this.#blockAt = 0;
    return this.#file;
  }
}
