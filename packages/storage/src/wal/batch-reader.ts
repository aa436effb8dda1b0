import { closeSync, openSync, readSync } from 'node:fs';
import { CorruptionError, type Entry } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import { Arena } from '../arena.ts';
import { pauseThread, probeFile, readUncached } from '../read-errors/system-disk.ts';
import { failureOf, waitForRead } from '../read-errors/wait-for-read.ts';
import { BLOCK_BYTES, unlessInvalid } from './frame.ts';
import { type EntryBatch, readPayload } from './records.ts';
import { segmentPath } from './segment.ts';

/** Reads durable batches. It keeps only one file open, because a log can have hundreds. */
export class BatchReader {
  readonly #path: string;
  readonly #hasher: Hasher;
  readonly #openFile: (path: string) => number;
  readonly #arena = new Arena();
  #open: { readonly segment: number; readonly fd: number } | undefined;

  constructor(path: string, hasher: Hasher, openFile = (file: string): number => openSync(file, 'r')) {
    this.#path = path;
    this.#hasher = hasher;
    this.#openFile = openFile;
  }

  /** Returns the entries, or undefined if they are corrupt. */
  entries(batch: EntryBatch): Entry[] | undefined {
    const payload = this.payload(batch);
    return payload && unlessInvalid(() => readPayload(payload, batch));
  }

  /** Like `entries`, but waits for a failing disk. Returns the last failure if the batch is lost. */
  awaitEntries(batch: EntryBatch): Entry[] | Error {
    let entries: Entry[] = [];
    const read = (): void => {
      const found = this.entries(batch);
      if (found === undefined) throw new CorruptionError('the checksum does not match');
      entries = found;
    };
    if (failureOf(read) === undefined) return entries;
    const path = segmentPath(this.#path, batch.segment);
    const failure = waitForRead({
      what: path,
      read: () => {
        this.close();
        read();
      },
      isIsolated: (each) =>
        each instanceof CorruptionError ||
        probeFile(path, 0) ||
        probeFile(path, batch.offset + batch.bytes + BLOCK_BYTES),
      pause: pauseThread,
    });
    return failure ?? entries;
  }

  /**
   * Returns the verified payload, or undefined if two reads find it corrupt. Throws on an error that says nothing
   * about the data, which includes `EIO`.
   */
  payload(batch: EntryBatch): Uint8Array | undefined {
    if (batch.bytes === 0) return undefined;
    return (
      this.#verified(batch, this.#read(batch)) ??
      this.#verified(
        batch,
        readUncached(segmentPath(this.#path, batch.segment), batch.offset, batch.bytes) ?? this.#read(batch),
      )
    );
  }

  /** Closes the open file. A later read opens its file again. */
  close(): void {
    if (this.#open !== undefined) closeSync(this.#open.fd);
    this.#open = undefined;
  }

  #read(batch: EntryBatch): Uint8Array {
    const bytes = this.#arena.take(batch.bytes);
    // A read that reaches a bad sector returns the bytes before it. Only the next one reports the error.
    for (let at = 0; at < bytes.length;) {
      const count = readSync(this.#fdOf(batch.segment), bytes, at, bytes.length - at, batch.offset + at);
      if (count === 0) return bytes.subarray(0, at);
      at += count;
    }
    return bytes;
  }

  #verified(batch: EntryBatch, bytes: Uint8Array): Uint8Array | undefined {
    return bytes.length === batch.bytes && (this.#hasher.hash(bytes) | 0) === batch.sum ? bytes : undefined;
  }

  #fdOf(segment: number): number {
    if (this.#open?.segment === segment) return this.#open.fd;
    this.close();
    this.#open = { segment, fd: this.#openFile(segmentPath(this.#path, segment)) };
    return this.#open.fd;
  }
}
