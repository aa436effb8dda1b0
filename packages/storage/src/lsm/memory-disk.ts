import { binaryText, concatBytes, EMPTY_BYTES } from '@flotilla/base';
import type { Random, Timers } from '@flotilla/ports';
import { type Job, type JobResult, type JobRunner, runJob } from './jobs/jobs.ts';
import type { CatalogEntry, ReadableFile, TableFiles, WritableFile } from './ports.ts';
import { Catalog, emptyCatalog } from './tree/catalog.ts';

const DELAY_MS_MAX = 3;

interface MemoryFile {
  bytes: Uint8Array;
  syncedBytes: number;
  /** Reads that include one of these offsets fail with `EIO`. */
  readonly badOffsets: Set<number>;
}

/** The files, the catalog and the worker of a simulated store, with the faults of a real disk. */
export class MemoryDisk implements TableFiles, JobRunner {
  /** Writes beyond this total fail with `ENOSPC`. */
  capacityBytes: number = Number.POSITIVE_INFINITY;
  /** The probability that a write, a sync or a removal fails with `EIO`. */
  failureRate = 0;
  openFiles = 0;
  readonly catalog: Map<string, CatalogEntry> = new Map(
    emptyCatalog().map((entry) => [binaryText(entry.key), entry]),
  );
  readonly #timers: Timers;
  readonly #random: Random;
  #files = new Map<number, MemoryFile>();
  /** The directory as of its last sync. */
  #syncedFiles = new Map<number, MemoryFile>();
  /** Callbacks of an earlier start are dropped. */
  #start = 0;

  constructor(timers: Timers, random: Random) {
    this.#timers = timers;
    this.#random = random;
  }

  get usedBytes(): number {
    return [...this.#files.values()].reduce((sum, { bytes }) => sum + bytes.length, 0);
  }

  /** Each unsynced change of the directory may be lost, and so may any end of an unsynced file. */
  losePower(): void {
    this.#start++;
    this.openFiles = 0;
    const kept = new Map<number, MemoryFile>();
    for (const number of new Set([...this.#files.keys(), ...this.#syncedFiles.keys()])) {
      const file = (this.#random.below(2) === 0 ? this.#files : this.#syncedFiles).get(number);
      if (file === undefined) continue;
      file.syncedBytes += this.#random.below(file.bytes.length - file.syncedBytes + 1);
      file.bytes = file.bytes.subarray(0, file.syncedBytes);
      kept.set(number, file);
    }
    this.#files = kept;
    this.#syncedFiles = new Map(kept);
  }

  /** The stored bytes, which a test may change. */
  contentsOf(number: number): Uint8Array {
    return this.#files.get(number)?.bytes ?? EMPTY_BYTES;
  }

  makeUnreadable(number: number, offset: number): void {
    this.#files.get(number)?.badOffsets.add(offset);
  }

  list(): readonly number[] {
    return [...this.#files.keys()];
  }

  open(number: number): ReadableFile {
    const file = this.#files.get(number);
    if (file === undefined) throw systemError('ENOENT', 'open');
    this.openFiles++;
    return {
      read: (into, offset) => {
        for (const bad of file.badOffsets)
          if (bad >= offset && bad < offset + into.length) throw systemError('EIO', 'read');
        const bytes = file.bytes.subarray(offset, offset + into.length);
        into.set(bytes);
        return bytes.length;
      },
      close: () => void this.openFiles--,
    };
  }

  create(number: number): WritableFile {
    this.#mayFail('open');
    const file: MemoryFile = { bytes: EMPTY_BYTES, syncedBytes: 0, badOffsets: new Set() };
    this.#files.set(number, file);
    this.openFiles++;
    return {
      append: (bytes) => {
        this.#mayFail('write');
        const room = Math.max(0, this.capacityBytes - this.usedBytes);
        file.bytes = concatBytes(file.bytes, bytes.subarray(0, Math.min(room, bytes.length)));
        if (bytes.length > room) throw systemError('ENOSPC', 'write');
      },
      sync: () => {
        this.#mayFail('fdatasync');
        file.syncedBytes = file.bytes.length;
      },
      close: () => void this.openFiles--,
    };
  }

  remove(number: number): void {
    this.#mayFail('unlink');
    this.#files.delete(number);
  }

  syncDirectory(): void {
    this.#mayFail('fsync');
    this.#syncedFiles = new Map(this.#files);
  }

  /** Throws `CorruptionError`. */
  openCatalog(): Catalog {
    return new Catalog([...this.catalog.values()], (changes, done) => this.#commit(changes, done));
  }

  /** The changes become durable some time before `done` is called. */
  #commit(changes: readonly CatalogEntry[], done: (failure: Error | undefined) => void): void {
    this.#later(() => {
      for (const entry of changes) {
        if (entry.value === undefined) this.catalog.delete(binaryText(entry.key));
        else this.catalog.set(binaryText(entry.key), entry);
      }
      this.#later(() => done(undefined));
    });
  }

  run(job: Job, done: (result: JobResult) => void): void {
    this.#later(() => {
      const result = runJob(this, job);
      this.#later(() => done(result));
    });
  }

  #later(callback: () => void): void {
    const start = this.#start;
    this.#timers.set(this.#random.below(DELAY_MS_MAX + 1), () => start === this.#start && callback());
  }

  #mayFail(syscall: string): void {
    if (this.failureRate > 0 && this.#random.u32() < this.failureRate * 2 ** 32)
      throw systemError('EIO', syscall);
  }
}

function systemError(code: string, syscall: string): Error {
  return Object.assign(new Error(`${code}: simulated failure of ${syscall}`), { code, syscall });
}
