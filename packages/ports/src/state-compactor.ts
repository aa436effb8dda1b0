export interface StateFileUsage {
  readonly fileBytes: number;
  /** The part of the file that is in free pages. */
  readonly freeBytes: number;
  /** The largest copy that the file system has room for. */
  readonly roomBytes: number;
}

export interface CompactionProgress {
  /**
   * `waiting`: for the deletion of unused key ranges. `releasing`: the copy is in use, and open snapshots still read the
   * former file.
   */
  readonly phase: 'waiting' | 'copying' | 'releasing';
  /** Stored items. Concurrent writes change the total. */
  readonly done: number;
  readonly total: number;
  readonly copiedBytes: number;
}

export interface CompactionFailure {
  readonly kind: 'no-space' | 'corrupt' | 'compaction-failed';
  /** The cause, and what to do. */
  readonly message: string;
}

/** Returns the free pages of the state file to the file system. Reads, commits and open snapshots are unaffected. */
export interface StateCompactor {
  usage(): StateFileUsage;
  /** Compacts what is durable. One call at a time. No data is lost by a failure or a crash. */
  compact(
    onProgress: (progress: CompactionProgress) => void,
    done: (failure: CompactionFailure | undefined) => void,
  ): void;
}
