/** The leading bytes of a large value that are stored beside its key. Part of the table format. */
export const VALUE_HEAD_BYTES = 32;

/**
 * An ordered byte map that holds the applied state of all replicas on a store. Writes join one open
 * transaction and are visible immediately. `commit` ends it; transactions become durable atomically and in
 * order. Writes lost in a crash are replayed from the logs, so clients never wait for a commit.
 */
export interface StateView {
  /**
   * Returns undefined if the key is absent. The value is borrowed: it is valid until the next call to this
   * store or the log store, and at most until the turn ends. Throws `CorruptionError` on a checksum mismatch.
   */
  get(key: Uint8Array): Uint8Array | undefined;
  /** Like `get`, but reads no large value. The result then has the right length, but only its first `VALUE_HEAD_BYTES` are valid. */
  getHead?(key: Uint8Array): Uint8Array | undefined;
  /**
   * Visits [from, to) in byte order (`to` undefined: to the end), or backwards with `reverse`, until `visit`
   * returns false. Keys and values must not be kept without a copy, and `visit` must not call the store.
   */
  scan(
    from: Uint8Array,
    to: Uint8Array | undefined,
    visit: (key: Uint8Array, value: Uint8Array, readWhole?: () => Uint8Array) => boolean,
    options?: ScanOptions,
  ): void;
}

export interface ScanOptions {
  readonly reverse?: boolean;
  /** The scan is part of one pass over much data. It fills no cache and causes no merge. */
  readonly isBulk?: boolean;
  /** The visitor may get a value as from `getHead`. It then also gets `readWhole`, which it may call before it returns. */
  readonly isLazy?: boolean;
}

/**
 * Makes the reads of some later work, to find the blocks that they need. It may be called several times, on incomplete results,
 * and must change nothing. Its errors are ignored.
 */
export type DryRun = (view: StateView) => void;

/** Records whose keys ascend within [from, to). */
export interface SortedRecords {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
  /** Each key is this prefix followed by the suffix of a record. */
  readonly prefix: Uint8Array;
  /** As written by `writeRecord`. */
  readonly records: Uint8Array;
}

export interface SnapshotOptions {
  /**
   * Reads do not wait for a failing disk, so the caller must confirm an `UnreadableStateError` by a later read. If other reads
   * fail too, they throw `ViewUnavailableError`.
   */
  readonly failsFast?: boolean;
}

/** A view of the durable state at the time it was opened. Expires when idle for long; reads then throw `ViewUnavailableError`. */
export interface StateSnapshot extends StateView {
  close(): void;
}

/**
 * How soon a commit must become durable. `relaxed` (the default) may be deferred for a minute or more, so that one
 * flush covers many writes. `timely` is deferred for seconds at most, because background work depends on it. `soon`
 * has a waiting caller.
 */
export type CommitUrgency = 'soon' | 'timely' | 'relaxed';

/** Keys whose stored form has stayed unreadable while the disk served other reads. */
export interface LostRange {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
  readonly why: string;
}

export interface StateStore extends StateView {
  /**
   * Stores a value under a key of at most `keyBytesMax` bytes. Key and value are copied. `formerLength` is the
   * length of the key's current value, if the caller knows it. It saves a lookup, and serves only to count obsolete
   * bytes.
   */
  put(key: Uint8Array, value: Uint8Array, formerLength?: number): void;
  /** Deletes a key, which it copies. */
  delete(key: Uint8Array, formerLength?: number): void;
  /** Removes [from, to) as one write. For bounded ranges; unbounded ones go through `release`. */
  deleteRange(from: Uint8Array, to: Uint8Array): void;
  /**
   * Has the effect of a `put` of each record, at a fraction of the cost. The store must hold no key in their range.
   * Successive calls are cheapest if each range starts where the previous one ended. Everything is copied.
   */
  ingest?(sorted: SortedRecords): void;
  /** Undoes the writes and releases of the open transaction in [from, to). A store that throws `UnreadableStateError` has it. */
  rollBack?(from: Uint8Array, to: Uint8Array): void;
  /** The losses that the store's own background work has found. Each ends with its release, or when it can be read again. */
  lostRanges?(): readonly LostRange[];
  /**
   * Registers the single hook that runs at the end of every transaction, so that changes cached by its owner
   * commit atomically with the other writes. The hook may only put and delete.
   */
  beforeCommit(writeBack: () => void): void;
  /**
   * Registers the single hook that delays flushes. No part of the commits so far is written until the hook calls `proceed`,
   * which it must do in order. Commits that still wait when the store closes are lost.
   */
  beforeFlush?(wait: (proceed: () => void) => void): void;
  /** Ends the open transaction; `done` when it is durable, or with the failure (the process must stop). */
  commit(done: (failure: Error | undefined) => void, urgency?: CommitUrgency): void;
  /** Memory used by writes that are not yet durable. */
  readonly pendingBytes: number;
  /** Backpressure: the disk is so far behind that writers should wait for a commit to complete. */
  readonly isCongested?: boolean;
  /** True while all pending commits are deliberately deferred rather than waiting for the disk. */
  readonly isGathering?: boolean;
  /** True while lookups often wait for the disk, so that `prefetch` is worth its cost. */
  readonly isCold?: boolean;
  /**
   * Hints that these keys will be looked up and these reads made, and loads what that needs without blocking. Returns true if it will call
   * `done` later, and false if there is nothing to wait for. No result depends on it. The store retains the keys.
   */
  prefetch?(keys: readonly Uint8Array[], done: () => void, dryRuns?: readonly DryRun[]): boolean;
  /** Opens a view of all that is durable now. At most two at a time; undefined if that many are open. */
  snapshot(options?: SnapshotOptions): StateSnapshot | undefined;
  /**
   * Deletes an unused key range in the background. This is not transactional, so the owner of
   * the range must repeat the call after a restart. The store retains `from` and `to`.
   */
  release(from: Uint8Array, to: Uint8Array): void;
}
