import {
  closeSync,
  constants,
  fdatasyncSync,
  fsyncSync,
  openSync,
  readdirSync,
  readSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import type { ReadableFile, TableFiles, WritableFile } from '../ports.ts';

const NAME = /^(\d{10,})\.table$/;
const PAGE_BYTES = 4_096;

/** The table files in one directory. */
export class DirectoryFiles implements TableFiles {
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
  }

  list(): readonly number[] {
    return readdirSync(this.#directory).flatMap((name) => NAME.exec(name)?.slice(1).map(Number) ?? []);
  }

  open(number: number): ReadableFile {
    const fd = openSync(tablePath(this.#directory, number), 'r');
    return {
      read: (into, offset) => {
        // A read that reaches a bad sector returns the bytes before it. Only the next one reports the error.
        let total = 0;
        for (let bytes = -1; bytes !== 0 && total < into.length; total += bytes)
          bytes = readSync(fd, into, total, into.length - total, offset + total);
        return total;
      },
      close: () => closeSync(fd),
    };
  }

  create(number: number): WritableFile {
    const fd = openSync(tablePath(this.#directory, number), 'w', 0o600);
    return {
      append: (bytes) => writeFileSync(fd, bytes),
      sync: () => fdatasyncSync(fd),
      close: () => closeSync(fd),
    };
  }

  remove(number: number): void {
    rmSync(tablePath(this.#directory, number), { force: true });
  }

  syncDirectory(): void {
    const fd = openSync(this.#directory, 'r');
    try {
      fsyncSync(fd);
    } finally {
      closeSync(fd);
    }
  }

  probe(number: number, offset: number): boolean {
    // Direct I/O needs aligned memory, and a resizable buffer has its own pages.
    const page = new Uint8Array(new ArrayBuffer(PAGE_BYTES, { maxByteLength: PAGE_BYTES }));
    for (const flags of [constants.O_RDONLY | (constants.O_DIRECT ?? 0), constants.O_RDONLY]) {
      try {
        const fd = openSync(tablePath(this.#directory, number), flags);
        try {
          return readSync(fd, page, 0, PAGE_BYTES, offset - (offset % PAGE_BYTES)) > 0;
        } finally {
          closeSync(fd);
        }
      } catch (error) {
        // `EINVAL` means that the file system has no direct I/O.
        if ((error as NodeJS.ErrnoException).code !== 'EINVAL') break;
      }
    }
    return false;
  }

  pause(ms: number): number {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
    return performance.now();
  }
}

export function tablePath(directory: string, number: number): string {
  return join(directory, `${String(number).padStart(10, '0')}.table`);
}
