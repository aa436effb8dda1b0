export interface StateFileUsage {
  /** The size of all current tables. */
  readonly fileBytes: number;
  /** An estimate of the part that a compaction would free. */
  readonly freeBytes: number;
  /** The free space in the file system. */
  readonly roomBytes: number;
}

/** The shape of the stored state, and the background work on it since the start. */
export interface MergeStats {
  readonly runs: number;
  readonly tables: number;
  readonly corruptRanges: number;
  /** What the merges in progress have yet to read. */
  readonly debtBytes: number;
  /** There are so many runs that flushes mostly wait for merges. */
  readonly isBehind: boolean;
  /** The size of the tables written. */
  readonly flushedBytes: number;
  readonly mergedBytes: number;
  /** The keys and values that were committed, and those of the current records in the tables. */
  readonly putBytes?: number;
  readonly liveBytes?: number;
  /** What lookups and scans have read from table files, and the keys and values that they have found in tables. */
  readonly readBytes?: number;
  readonly returnedBytes?: number;
  /** Failed attempts. The store repeats them. */
  readonly failures: { readonly flush: number; readonly merge: number; readonly remove: number };
  /** Empty before the first failure. */
  readonly lastFailure: string;
}

export interface CompactionProgress {
  /** `waiting`: for a flush. `copying`: the merge. `releasing`: open snapshots still read the replaced tables. */
  readonly phase: 'waiting' | 'copying' | 'releasing';
  /** Bytes of the tables to merge. */
  readonly done: number;
  readonly total: number;
  /** Bytes that merges have written meanwhile. */
  readonly copiedBytes: number;
}

export interface CompactionFailure {
  readonly kind: 'no-space' | 'corrupt' | 'compaction-failed';
  /** The cause, and what to do. */
  readonly message: string;
}

/** Returns the space of obsolete records to the file system. Reads, commits and open snapshots are unaffected. */
export interface StateCompactor {
  usage(): StateFileUsage;
  /** Compacts what is committed. One call at a time. No data is lost by a failure or a crash. */
  compact(
    onProgress: (progress: CompactionProgress) => void,
    done: (failure: CompactionFailure | undefined) => void,
  ): void;
  /** Whether an idle store compacts itself, which it does by default. Merges that writes and scans need always run. */
  setAutomatic?(isOn: boolean): void;
  stats?(): MergeStats;
  /** Sets the scheduler that paces merges. Without a scheduler, merges run as soon as they are due. */
  setScheduler?(scheduler: MergeScheduler): void;
}

/** Decides when the merge steps run that no writer is waiting for. */
export interface MergeScheduler {
  /** Calls back once, never synchronously, when a step may begin. Repeating a waiting request has no effect. */
  request(granted: () => void): void;
  /** Called as such a step begins. Returns the function to call when it has ended. */
  measure(): () => void;
}
