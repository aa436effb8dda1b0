import { must } from '@flotilla/base';
import type { Region } from './layout.ts';

const INDEX_HEADER_BYTES = 8;
const INDEX_ENTRY_BYTES = 12;
const CHECKSUM_BYTES = 4;

/** Names the blocks of an intact table. It shares no code with the reader under test. */
export class TableLayout {
  readonly regions: Region[] = [];
  /** The whole file is in use. */
  readonly pages = [0];
  readonly pageBytes: number;
  readonly usedBytes: number;
  readonly #file: Buffer;

  constructor(file: Buffer) {
    this.#file = file;
    this.pageBytes = file.length;
    this.usedBytes = file.length;
    const footerAt = this.#footerAt();
    this.#add('footer', footerAt, file.length - footerAt);
    for (const index of this.#blocksOf(footerAt)) {
      this.#add('index block', index.at, index.bytes);
      for (const { at, bytes } of this.#blocksOf(index.at)) this.#add('data block', at, bytes);
    }
  }

  /** The footer is the last index, and begins where the last block that it lists ends. */
  #footerAt(): number {
    const { length } = this.#file;
    for (let at = length - INDEX_HEADER_BYTES; ; at--) {
      const count = this.#file.readUInt32LE(at);
      if (count === 0 || at + INDEX_HEADER_BYTES + count * INDEX_ENTRY_BYTES > length) continue;
      const last = must(this.#blocksOf(at).at(-1), 'a block');
      if (last.at > 0 && last.bytes > 0 && last.at + last.bytes === at) return at;
    }
  }

  #blocksOf(index: number): Pick<Region, 'at' | 'bytes'>[] {
    return Array.from({ length: this.#file.readUInt32LE(index) }, (_, number) => {
      const entry = index + INDEX_HEADER_BYTES + number * INDEX_ENTRY_BYTES;
      return { at: this.#file.readUInt32LE(entry), bytes: this.#file.readUInt32LE(entry + 4) };
    });
  }

  #add(part: string, at: number, bytes: number): void {
    this.regions.push(
      { table: 'table', part, at, bytes: bytes - CHECKSUM_BYTES },
      { table: 'table', part: 'checksum', at: at + bytes - CHECKSUM_BYTES, bytes: CHECKSUM_BYTES },
    );
  }
}
