/**
 * Ordered map of bytes that holds the applied state of all replicas of one store. Writes join one open
 * transaction and are visible to reads at once; `commit` ends it, and each transaction becomes durable
 * whole and in order. What a crash takes is replayed from the logs, so nobody waits for it.
 */
export interface StateView {
  /**
   * Undefined if absent. The value is lent: it is valid until the next call to this or the log store, and no longer than
   * the turn. Throws `CorruptionError` when the stored checksum does not fit.
   */
  get(key: Uint8Array): Uint8Array | undefined;
  /**
   * Visits [from, to) in byte order (`to` undefined: to the end), or backwards with `reverse`, until `visit`
   * returns false. Keys and values must not be kept without a copy, and `visit` must not call the store.
   */
  scan(
    from: Uint8Array,
    to: Uint8Array | undefined,
    visit: (key: Uint8Array, value: Uint8Array) => boolean,
    options?: { readonly reverse?: boolean },
  ): void;
}

/** Frozen view of everything durable at its opening. Ends by itself when nobody reads it for long (reads then throw). */
export interface StateSnapshot extends StateView {
  close(): void;
}

/**
 * By default transactions may gather for a minute or more: many writes then share a page. `timely`: for seconds at most, as
 * work in the background goes on only after it. `soon`: somebody waits for it.
 */
export type CommitUrgency = 'soon' | 'timely' | 'relaxed';

export interface StateStore extends StateView {
  /** At most `keyBytesMax` bytes of key. Key and value are copied. */
  put(key: Uint8Array, value: Uint8Array): void;
  /** The key is copied. */
  delete(key: Uint8Array): void;
  /** Removes [from, to) as one write. For bounded ranges; unbounded ones go through `release`. */
  deleteRange(from: Uint8Array, to: Uint8Array): void;
  /**
   * A hint: [from, to) was empty, and the open transaction has put about so many bytes there. Such neighbours fill their
   * pages by themselves, so a store may bring them to its disk early, a few at a time. True or not, it changes nothing
   * that a read, a snapshot or a restart shows. The bounds are kept.
   */
  filled?(from: Uint8Array, to: Uint8Array, bytes: number): void;
  /**
   * `writeBack` runs as every transaction ends, whoever ends it: what its owner still keeps in memory belongs to
   * what was put already, and goes with it. It only puts and deletes. There is one owner.
   */
  beforeCommit(writeBack: () => void): void;
  /** Ends the open transaction; `done` when it is durable, or with the failure (the process must stop). */
  commit(done: (failure: Error | undefined) => void, urgency?: CommitUrgency): void;
  /** Memory that is taken by keys and values that are written and not durable. */
  readonly pendingBytes: number;
  /** True while the disk is so far behind that nothing more should be written until a commit is answered. */
  readonly isCongested?: boolean;
  /** True while all commits that are not answered wait by the store's own choice, for a later one, and not for its disk. */
  readonly isGathering?: boolean;
  /** Opens a view of all that is durable now. At most two at a time; undefined if that many are open. */
  snapshot(): StateSnapshot | undefined;
  /**
   * Gives up a key range that nobody reads any more: removed in slices in the background, at any time.
   * Not part of any transaction; repeated after a restart by whoever owns the range. The bounds are kept.
   */
  release(from: Uint8Array, to: Uint8Array): void;
}
