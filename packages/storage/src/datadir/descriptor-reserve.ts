import { closeSync, openSync } from 'node:fs';
import { isResourceShortage } from './errors.ts';

/** One for the file, and one for each thread of Node's pool, which can take a descriptor as soon as it is free. */
export const RESERVED_DESCRIPTORS = 5;

/** Reserves descriptors, so that one file at a time can be opened while the process is at its descriptor limit. */
export class DescriptorReserve {
  readonly #directory: string;
  readonly #reserved: number[] = [];

  /** The reserved descriptors refer to `directory`. There are none until `refill`. */
  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Opens a file for reading. Closes reserved descriptors until that succeeds. */
  open(path: string): number {
    for (;;) {
      try {
        const fd = openSync(path, 'r');
        this.#fill(RESERVED_DESCRIPTORS - 1);
        return fd;
      } catch (error) {
        const reserved = isResourceShortage(error) ? this.#reserved.pop() : undefined;
        if (reserved === undefined) throw error;
        closeSync(reserved);
      }
    }
  }

  /** Reserves the missing descriptors, such as that of the file once it is closed. */
  refill(): void {
    this.#fill(RESERVED_DESCRIPTORS);
  }

  #fill(count: number): void {
    try {
      while (this.#reserved.length < count) this.#reserved.push(openSync(this.#directory, 'r'));
    } catch {
      // The next call tries again, and the guard reports a missing directory.
    }
  }

  close(): void {
    for (const fd of this.#reserved.splice(0)) closeSync(fd);
  }
}
