import {
  closeSync,
  fdatasyncSync,
  fsyncSync,
  openSync,
  readdirSync,
  readSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { pauseThread, probeFile } from '../../read-errors/system-disk.ts';
import type { ReadableFile, TableFiles, WritableFile } from '../ports.ts';
import type { ReadLatency } from '../prefetch/read-latency.ts';
import { tablePath } from './table-path.ts';

const NAME = /^(\d{10,})\.table$/;

/** The table files in one directory. */
export class DirectoryFiles implements TableFiles {
  readonly #directory: string;
  readonly #latency: Pick<ReadLatency, 'record'> | undefined;

  constructor(directory: string, latency?: Pick<ReadLatency, 'record'>) {
    this.#latency = latency;
    this.#directory = directory;
  }

  list(): readonly number[] {
    return readdirSync(this.#directory).flatMap((name) => NAME.exec(name)?.slice(1).map(Number) ?? []);
  }

  open(number: number): ReadableFile {
    const fd = openSync(tablePath(this.#directory, number), 'r');
    const file: ReadableFile & { descriptor: number | undefined } = {
      descriptor: fd,
      read: (into, offset) => {
        const startMs = performance.now();
        // A read that reaches a bad sector returns the bytes before it. Only the next one reports the error.
        let total = 0;
        for (let bytes = -1; bytes !== 0 && total < into.length; total += bytes)
          bytes = readSync(fd, into, total, into.length - total, offset + total);
        this.#latency?.record(performance.now() - startMs, total);
        return total;
      },
      close: () => {
        file.descriptor = undefined;
        closeSync(fd);
      },
    };
    return file;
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
    return probeFile(tablePath(this.#directory, number), offset);
  }

  pause(ms: number): number {
    return pauseThread(ms);
  }
}
