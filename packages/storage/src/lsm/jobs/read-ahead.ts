import type { ReadableFile, TableFiles } from '../ports.ts';

/** Serves consecutive small reads from one large one. */
export function withReadAhead(files: TableFiles, windowBytes: number): Pick<TableFiles, 'open'> {
  return { open: (number) => new ReadAheadFile(files.open(number), windowBytes) };
}

class ReadAheadFile implements ReadableFile {
  readonly #file: ReadableFile;
  readonly #window: Uint8Array;
  #start = 0;
  #end = 0;
  #next = 0;

  constructor(file: ReadableFile, windowBytes: number) {
    this.#file = file;
    this.#window = new Uint8Array(windowBytes);
  }

  read(into: Uint8Array, offset: number): number {
    const isInWindow = (): boolean => offset >= this.#start && offset + into.length <= this.#end;
    // A data block is read before the values that precede it, and must not move the window past them.
    const isSequential = offset === this.#next || (offset >= this.#start && offset <= this.#end);
    this.#next = offset + into.length;
    if (!isInWindow() && isSequential && into.length < this.#window.length / 4) this.#fill(offset);
    if (!isInWindow()) return this.#file.read(into, offset);
    into.set(this.#window.subarray(offset - this.#start, offset - this.#start + into.length));
    return into.length;
  }

  close(): void {
    this.#file.close();
  }

  #fill(offset: number): void {
    this.#start = offset;
    this.#end = offset;
    try {
      this.#end += this.#file.read(this.#window, offset);
    } catch {
      // The unreadable part may lie beyond the wanted block, which is then read by itself.
    }
  }
}
