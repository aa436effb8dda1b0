import { closeSync, openSync } from 'node:fs';
import { isResourceShortage } from '../datadir/errors.ts';

/** One for the file, and one for each thread of Node's pool, which can take a descriptor as soon as it is free. */
const DESCRIPTORS = 5;

/** Holds spare descriptors, so that one file at a time can be opened while the process is at its descriptor limit. */
export class DescriptorReserve {
  readonly #directory: string;
  readonly #spares: number[] = [];

  /** The spare descriptors refer to `directory`. */
  constructor(directory: string) {
    this.#directory = directory;
    this.refill();
  }

  /** Opens a file for reading. Gives up spare descriptors until that succeeds. */
  open(path: string): number {
    for (;;) {
      try {
        const fd = openSync(path, 'r');
        this.#fill(DESCRIPTORS - 1);
        return fd;
      } catch (error) {
        const spare = isResourceShortage(error) ? this.#spares.pop() : undefined;
        if (spare === undefined) throw error;
        closeSync(spare);
      }
    }
  }

  /** Takes back the descriptor of the file, once that is closed. */
  refill(): void {
    this.#fill(DESCRIPTORS);
  }

  #fill(count: number): void {
    try {
      while (this.#spares.length < count) this.#spares.push(openSync(this.#directory, 'r'));
    } catch {
      // The next call tries again, and the guard reports a missing directory.
    }
  }

  close(): void {
    for (const fd of this.#spares.splice(0)) closeSync(fd);
  }
}
