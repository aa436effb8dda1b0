import { DecodeError, EMPTY_BYTES, Writer } from '@flotilla/base';
import { type JournalChange, readJournalChanges, writeJournalChange } from '@flotilla/wire';

const BLOCK_BYTES = 128 * 1024;

/** Space outside memory, in which the changes of restore points are sorted. */
export interface TemporaryFile {
  /** Writes all bytes, possibly beyond the end. It is synchronous, because most writes are very small. */
  write(position: number, bytes: Uint8Array): void;
  /** Fills `into` with bytes that were written. */
  read(position: number, into: Uint8Array): Promise<void>;
  /** Discards the file. It is not called for the file that a returned `RestoreSource` reads. */
  close(): void;
}

/** A part of a spool that holds whole changes. */
export interface Extent {
  readonly at: number;
  readonly bytes: number;
}

export type Batches<T> = AsyncIterable<readonly T[]> | Iterable<readonly T[]>;

/**
 * A temporary file of journal changes.
 * @internal
 */
export class Spool {
  readonly file: TemporaryFile;
  #end = 0;

  constructor(file: TemporaryFile) {
    this.file = file;
  }

  reserve(bytes: number): Extent {
    this.#end += bytes;
    return { at: this.#end - bytes, bytes };
  }

  /** Only one call may be in progress. */
  async append(batches: Batches<JournalChange>): Promise<Extent> {
    const at = this.#end;
    const out = new Writer();
    const flush = (): void => {
      if (out.length > 0) this.file.write(this.reserve(out.length).at, out.bytes.subarray(0, out.length));
      out.reset();
    };
    for await (const changes of batches) {
      for (const change of changes) {
        writeJournalChange(out, change);
        if (out.length >= BLOCK_BYTES) flush();
      }
    }
    flush();
    return { at, bytes: this.#end - at };
  }

  async *read({ at, bytes }: Extent): AsyncGenerator<readonly JournalChange[]> {
    let rest = EMPTY_BYTES;
    for (let done = 0; done < bytes;) {
      const length = Math.min(bytes - done, Math.max(BLOCK_BYTES, rest.length));
      const buffer = new Uint8Array(rest.length + length);
      buffer.set(rest);
      await this.file.read(at + done, buffer.subarray(rest.length));
      done += length;
      const decoded = readJournalChanges(buffer);
      rest = decoded.rest;
      if (decoded.changes.length > 0) yield decoded.changes;
    }
    if (rest.length > 0) throw new DecodeError('a journal ends within a change');
  }
}
