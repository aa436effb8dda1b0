/** What the state engine needs from the world. Production uses a directory, a worker thread and LMDB. */

export interface ReadableFile {
  /** For reads by other threads. Undefined while the file holds none, and once it is closed. */
  readonly descriptor?: number | undefined;
  /** Returns the number of bytes read, which is short only at the end of the file. */
  read(into: Uint8Array, offset: number): number;
  close(): void;
}

export interface WritableFile {
  append(bytes: Uint8Array): void;
  sync(): void;
  close(): void;
}

/** The table files of one store, by number. Calls block, and throw errors with a system `code`. */
export interface TableFiles {
  list(): readonly number[];
  open(number: number): ReadableFile;
  /** Replaces any file with this number. */
  create(number: number): WritableFile;
  /** Has no effect on an absent file. */
  remove(number: number): void;
  /** Makes the names of created files durable. */
  syncDirectory(): void;
  /** Whether the disk itself, and not a cache, can read this byte now. Does not throw. */
  probe(number: number, offset: number): boolean;
  /** Blocks the thread between two attempts at a read. Returns the monotonic time in milliseconds. */
  pause(ms: number): number;
}

export interface BlockRead {
  readonly table: number;
  /** Set if the table is open. It may be closed during the read. */
  readonly file: ReadableFile | undefined;
  readonly offset: number;
  readonly into: Uint8Array;
}

/** Reads blocks without blocking the caller. */
export interface BlockLoader {
  /** True while reads often wait for the disk. */
  isUncached(): boolean;
  /** Reads at least one block. Calls `done` later, when all have ended. One that has failed leaves any bytes. */
  load(reads: readonly BlockRead[], done: () => void): void;
}

/** The free space of the disk that holds the tables. */
export interface TableSpace {
  /** Freeing space now matters more than saving writes. */
  readonly isShort: boolean;
  /** Draws on the store's reserve if necessary. Returns whether this many bytes are then available. */
  provide(bytes: number): boolean;
  /** Called when a writer cannot proceed without more space. It repeats this call for as long as that is so. */
  waits(writer: object): void;
  resumed(writer: object): void;
}

export interface CatalogEntry {
  readonly key: Uint8Array;
  /** Undefined removes the entry. */
  readonly value: Uint8Array | undefined;
}

/** Applies changes to the stored catalog in order, atomically and durably. One call at a time, and none after a failure. */
export type CommitCatalog = (
  changes: readonly CatalogEntry[],
  done: (failure: Error | undefined) => void,
) => void;
