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
import type { DescriptorReserve } from '../../datadir/descriptor-reserve.ts';
import { isResourceShortage } from '../../datadir/errors.ts';
import { pauseThread, probeFile } from '../../read-errors/system-disk.ts';
import type { ReadableFile, TableFiles, WritableFile } from '../ports.ts';
import type { ReadLatency } from '../prefetch/read-latency.ts';
import { tablePath } from './table-path.ts';

const NAME = /^(\d{10,})\.table$/;

/** The table files in one directory. */
export class DirectoryFiles implements TableFiles {
  readonly #directory: string;
  readonly #latency: Pick<ReadLatency, 'record'> | undefined;
  readonly #reserve: DescriptorReserve | undefined;

  constructor(directory: string, latency?: Pick<ReadLatency, 'record'>, reserve?: DescriptorReserve) {
    this.#reserve = reserve;
    this.#latency = latency;
    this.#directory = directory;
  }

  list(): readonly number[] {
    return readdirSync(this.#directory).flatMap((name) => NAME.exec(name)?.slice(1).map(Number) ?? []);
  }

  open(number: number): ReadableFile {
    const path = tablePath(this.#directory, number);
    this.#reserve?.refill();
    let fd: number;
    try {
      fd = openSync(path, 'r');
    } catch (error) {
      if (this.#reserve === undefined || !isResourceShortage(error)) throw error;
      return this.#withoutDescriptor(path, this.#reserve);
    }
    const file: ReadableFile & { descriptor: number | undefined } = {
      descriptor: fd,
      read: (into, offset) => this.#read(fd, into, offset),
      close: () => {
        file.descriptor = undefined;
        closeSync(fd);
      },
    };
    return file;
  }

  /** Opens the file for each read, even after the shortage, so that any number of tables can share the reserve. */
  #withoutDescriptor(path: string, reserve: DescriptorReserve): ReadableFile {
    return {
      read: (into, offset) => {
        const fd = reserve.open(path);
        try {
          return this.#read(fd, into, offset);
        } finally {
          closeSync(fd);
          reserve.refill();
        }
      },
      close: () => {},
    };
  }

  #read(fd: number, into: Uint8Array, offset: number): number {
    const startMs = performance.now();
    // A read that reaches a bad sector returns the bytes before it. Only the next one reports the error.
    let total = 0;
    for (let bytes = -1; bytes !== 0 && total < into.length; total += bytes)
      bytes = readSync(fd, into, total, into.length - total, offset + total);
    this.#latency?.record(performance.now() - startMs, total);
    return total;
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
