import type { TableFiles, WritableFile } from '../ports.ts';
import { BLOCK_OVERHEAD_BYTES_MAX, BlockKind, putBlock } from './block.ts';
import { type BlockPlace, sealBlock, type TableIdentity } from './format.ts';

/** After this many incompressible data blocks in a row, only one in this many is tried, until one compresses. */
const PROBE_BLOCKS = 8;

/** Appends blocks to the file of a new table, through a buffer. */
export class BlockFile {
  readonly #files: TableFiles;
  readonly #identity: TableIdentity;
  #file: WritableFile | undefined;
  #buffer: Uint8Array;
  #at = 0;
  #writtenBytes = 0;
  /** The data blocks since the last compressed one. */
  #rawBlocks = 0;

  constructor(files: TableFiles, identity: TableIdentity, bufferBytes: number) {
    this.#files = files;
    this.#identity = identity;
    this.#buffer = new Uint8Array(bufferBytes);
  }

  get bytes(): number {
    return this.#writtenBytes + this.#at;
  }

  add(contents: Uint8Array, kind: BlockKind): BlockPlace {
    this.#reserve(contents.length + BLOCK_OVERHEAD_BYTES_MAX);
    const isData = kind === BlockKind.data;
    const mayCompress = !isData || this.#rawBlocks < PROBE_BLOCKS || this.#rawBlocks % PROBE_BLOCKS === 0;
    const end = putBlock(this.#buffer, this.#at, contents, kind, this.#identity.format, mayCompress);
    if (isData)
      this.#rawBlocks = end - this.#at < contents.length + BLOCK_OVERHEAD_BYTES_MAX ? 0 : this.#rawBlocks + 1;
    return this.#seal(end);
  }

  /** Adds a verified block of another table of the same format. */
  copy(block: Uint8Array): BlockPlace {
    this.#reserve(block.length);
    this.#buffer.set(block, this.#at);
    return this.#seal(this.#at + block.length);
  }

  sync(): void {
    this.#writeBlocks().sync();
    this.#files.syncDirectory();
  }

  close(): void {
    this.#file?.close();
  }

  #seal(end: number): BlockPlace {
    const place = { offset: this.bytes, bytes: end - this.#at };
    sealBlock(this.#buffer.subarray(this.#at, end), this.#identity, place.offset);
    this.#at = end;
    return place;
  }

  #reserve(bytes: number): void {
    if (this.#at + bytes <= this.#buffer.length) return;
    this.#writeBlocks();
    if (bytes > this.#buffer.length) this.#buffer = new Uint8Array(2 * bytes);
  }

  #writeBlocks(): WritableFile {
    this.#file ??= this.#files.create(this.#identity.number);
    this.#file.append(this.#buffer.subarray(0, this.#at));
    this.#writtenBytes += this.#at;
    this.#at = 0;
    return this.#file;
  }
}
