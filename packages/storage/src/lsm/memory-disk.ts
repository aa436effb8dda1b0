import { binaryText, concatBytes, EMPTY_BYTES } from '@flotilla/base';
import type { Random, Timers } from '@flotilla/ports';
import type { MemoryWorld } from '../memory/commits.ts';
import { failureOf } from '../read-errors/wait-for-read.ts';
import { type Job, type JobResult, type JobRunner, runJob } from './jobs/jobs.ts';
import type {
  BlockRead,
  CatalogEntry,
  CommitCatalog,
  ReadableFile,
  TableFiles,
  WritableFile,
} from './ports.ts';
import { Catalog, emptyCatalog } from './tree/catalog.ts';

const DELAY_MS_MAX = 3;
/** An interrupted job makes fewer system calls than this. A small table takes four. */
const INTERRUPTED_CALLS = 6;

interface MemoryFile {
  bytes: Uint8Array;
  syncedBytes: number;
  /** By offset: the bits that a read returns inverted, or the error with which it fails. */
  readonly corruption: Map<number, number | 'EIO'>;
}

/** A job or a catalog commit in progress. */
interface Operation {
  readonly complete: () => void;
  /** Has some part of the effect, and calls no callback. */
  readonly interrupt: () => void;
  isDue: boolean;
}

/** The files, the catalog and the worker of a simulated store, with the faults of a real disk. */
export class MemoryDisk implements TableFiles, JobRunner {
  /** Writes beyond this total fail with `ENOSPC`. */
  capacityBytes: number = Number.POSITIVE_INFINITY;
  /** The probability that a write, a sync or a removal fails with `EIO`. */
  failureRate = 0;
  /** While this returns true, reads of the table fail with `EIO` although its bytes are intact. */
  failsRead: (number: number, isProbe: boolean) => boolean = () => false;
  /** The total of all pauses. They take no virtual time. */
  pausedMs = 0;
  openFiles = 0;
  readonly catalog: Map<string, CatalogEntry> = new Map(
    emptyCatalog().map((entry) => [binaryText(entry.key), entry]),
  );
  /** For observers: reads the files without their injected corruption. */
  readonly intact: Pick<TableFiles, 'open'> = {
    open: (number) => {
      const file = this.#find(number);
      return { read: (into, offset) => readIntact(file, into, offset), close: () => {} };
    },
  };
  readonly #timers: Timers;
  readonly #random: Random;
  readonly #device: Pick<MemoryWorld, 'delayMs' | 'isFull'>;
  #files = new Map<number, MemoryFile>();
  /** The directory as of its last sync. */
  #syncedFiles = new Map<number, MemoryFile>();
  readonly #operations = new Set<Operation>();
  #isStalled = false;
  #failsNextCommit = false;
  /** The system calls that succeed before the process ends. */
  #callsLeft = Number.POSITIVE_INFINITY;

  constructor(timers: Timers, random: Random, device?: Pick<MemoryWorld, 'delayMs' | 'isFull'>) {
    this.#timers = timers;
    this.#random = random;
    this.#device = device ?? { delayMs: () => random.below(DELAY_MS_MAX + 1) };
  }

  get usedBytes(): number {
    return [...this.#files.values()].reduce((sum, { bytes }) => sum + bytes.length, 0);
  }

  /** Ends the process at some point of its current operation. What it wrote stays, and stays unsynced. */
  crash(): void {
    for (const operation of this.#operations) operation.interrupt();
    this.#operations.clear();
    this.#failsNextCommit = false;
    this.openFiles = 0;
  }

  /**
   * Simulates a power failure. After a crash, each unsynced change of the directory may be lost, and so may any end
   * of an unsynced file.
   */
  losePower(): void {
    this.crash();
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

  /** Stalls the disk, so that no job or commit completes until `resume`. */
  stall(): void {
    this.#isStalled = true;
  }

  resume(): void {
    this.#isStalled = false;
    for (const operation of [...this.#operations]) this.#completeIfDue(operation);
  }

  failNextCommit(): void {
    this.#failsNextCommit = true;
  }

  /** Replaces the contents with an atomic copy of another disk. No operation may be in progress. */
  copyFrom(source: MemoryDisk): void {
    this.catalog.clear();
    for (const [name, entry] of source.catalog) this.catalog.set(name, entry);
    this.#files = new Map();
    for (const [number, { bytes, corruption }] of source.#files)
      this.#files.set(number, {
        bytes: bytes.slice(),
        syncedBytes: bytes.length,
        corruption: new Map(corruption),
      });
    this.#syncedFiles = new Map(this.#files);
  }

  /** The stored bytes, which a test may change. */
  contentsOf(number: number): Uint8Array {
    return this.#files.get(number)?.bytes ?? EMPTY_BYTES;
  }

  makeUnreadable(number: number, offset: number): void {
    this.#files.get(number)?.corruption.set(offset, 'EIO');
  }

  flipBit(number: number, offset: number, bit: number): void {
    this.#files.get(number)?.corruption.set(offset, 1 << bit);
  }

  list(): readonly number[] {
    return [...this.#files.keys()];
  }

  open(number: number): ReadableFile {
    const file = this.#find(number);
    this.openFiles++;
    return {
      read: (into, offset) => {
        if (this.failsRead(number, false)) throw systemError('EIO', 'read');
        const bytes = readIntact(file, into, offset);
        for (const [at, bits] of file.corruption) {
          if (at < offset || at >= offset + bytes) continue;
          if (bits === 'EIO') throw systemError('EIO', 'read');
          into[at - offset] = (into[at - offset] as number) ^ bits;
        }
        return bytes;
      },
      close: () => void this.openFiles--,
    };
  }

  /** Performs the reads of a `BlockLoader` at once. */
  load(reads: readonly BlockRead[]): void {
    for (const { table, into, offset } of reads) {
      if (!this.#files.has(table)) continue;
      const file = this.open(table);
      failureOf(() => void file.read(into, offset));
      file.close();
    }
  }

  create(number: number): WritableFile {
    if (this.#fails()) throw systemError('EIO', 'open');
    const file: MemoryFile = { bytes: EMPTY_BYTES, syncedBytes: 0, corruption: new Map() };
    this.#files.set(number, file);
    this.openFiles++;
    return {
      append: (bytes) => {
        const isTorn = this.#fails();
        const length = Math.min(this.#room(), isTorn ? this.#random.below(bytes.length + 1) : bytes.length);
        file.bytes = concatBytes(file.bytes, bytes.subarray(0, length));
        if (isTorn || length < bytes.length) throw systemError(isTorn ? 'EIO' : 'ENOSPC', 'write');
      },
      sync: () => {
        if (this.#fails()) throw systemError('EIO', 'fdatasync');
        file.syncedBytes = file.bytes.length;
      },
      close: () => void this.openFiles--,
    };
  }

  remove(number: number): void {
    if (this.#fails()) throw systemError('EIO', 'unlink');
    this.#files.delete(number);
  }

  syncDirectory(): void {
    if (this.#fails()) throw systemError('EIO', 'fsync');
    this.#syncedFiles = new Map(this.#files);
  }

  probe(number: number, offset: number): boolean {
    const file = this.#files.get(number);
    return file !== undefined && file.corruption.get(offset) !== 'EIO' && !this.failsRead(number, true);
  }

  pause(ms: number): number {
    this.pausedMs += ms;
    return this.pausedMs;
  }

  /** Throws `CorruptionError`. */
  openCatalog(commit: CommitCatalog = (changes, done) => this.commit(changes, done)): Catalog {
    return new Catalog([...this.catalog.values()], commit);
  }

  commit(...[changes, done]: Parameters<CommitCatalog>): void {
    const apply = (): void => {
      for (const entry of changes) {
        if (entry.value === undefined) this.catalog.delete(binaryText(entry.key));
        else this.catalog.set(binaryText(entry.key), entry);
      }
    };
    // A commit that fails or is interrupted may be durable all the same.
    const interrupt = (): void => void (this.#random.below(2) === 0 && apply());
    this.#begin(interrupt, () => {
      (this.#failsNextCommit ? interrupt : apply)();
      done(this.#failsNextCommit ? systemError('EIO', 'fdatasync') : undefined);
    });
  }

  run(job: Job, done: (result: JobResult) => void): void {
    const interrupt = (): void => {
      this.#callsLeft = this.#random.below(INTERRUPTED_CALLS);
      runJob(this, job);
      this.#callsLeft = Number.POSITIVE_INFINITY;
    };
    this.#begin(interrupt, () => done(runJob(this, job)));
  }

  #begin(interrupt: () => void, complete: () => void): void {
    const operation = { interrupt, complete, isDue: false };
    this.#operations.add(operation);
    this.#timers.set(this.#device.delayMs(), () => {
      operation.isDue = true;
      this.#completeIfDue(operation);
    });
  }

  #completeIfDue(operation: Operation): void {
    if (operation.isDue && !this.#isStalled && this.#operations.delete(operation)) operation.complete();
  }

  #find(number: number): MemoryFile {
    const file = this.#files.get(number);
    if (file === undefined) throw systemError('ENOENT', 'open');
    return file;
  }

  #room(): number {
    if (this.#device.isFull?.() === true) return 0;
    return Number.isFinite(this.capacityBytes)
      ? Math.max(0, this.capacityBytes - this.usedBytes)
      : this.capacityBytes;
  }

  #fails(): boolean {
    if (this.#callsLeft-- <= 0) return true;
    return this.failureRate > 0 && this.#random.u32() < this.failureRate * 2 ** 32;
  }
}

function readIntact(file: MemoryFile, into: Uint8Array, offset: number): number {
  const bytes = file.bytes.subarray(offset, offset + into.length);
  into.set(bytes);
  return bytes.length;
}

function systemError(code: string, syscall: string): Error {
  return Object.assign(new Error(`${code}: simulated failure of ${syscall}`), { code, syscall });
}
