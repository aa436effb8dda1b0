import type { Region } from './layout.ts';

const WORD_BYTES = 4;
const KINDS = ['data block', 'value block', 'index block'];

/** Names the blocks of an intact table of format 2. It shares no code with the reader under test. */
export class TableLayout {
  readonly regions: Region[] = [];
  /** The whole file is in use. */
  readonly pages = [0];
  readonly pageBytes: number;
  readonly usedBytes: number;

  constructor(file: Buffer) {
    this.pageBytes = file.length;
    this.usedBytes = file.length;
    for (let at = 0; at < file.length;) {
      const header = file.readUInt32LE(at);
      const end = at + (header >>> 3);
      const part = end === file.length ? 'footer' : KINDS[(header >>> 1) & 3];
      if (part === undefined || end === at) throw new Error(`no block begins at ${at}`);
      this.regions.push(
        { table: 'table', part: 'block header', at, bytes: WORD_BYTES },
        { table: 'table', part, at: at + WORD_BYTES, bytes: end - at - 2 * WORD_BYTES },
        { table: 'table', part: 'checksum', at: end - WORD_BYTES, bytes: WORD_BYTES },
      );
      at = end;
    }
  }
}
