/** The public types of backup and recovery. */

/** @public */
export interface Progress {
  /** A backup only copies, and a dry run only verifies. A restore does both, and counts from 0 in each phase. */
  readonly phase: 'verifying' | 'copying';
  readonly bytes: number;
  /** Known only while a backup file is read. */
  readonly totalBytes: number | undefined;
}

export interface ProgressOptions {
  /** Runs after about each 256 KiB. If it throws, the call fails. */
  readonly onProgress?: ((progress: Progress) => void) | undefined;
  /** Ends the call with `FLOTILLA_ABORTED`. */
  readonly signal?: AbortSignal | undefined;
}

export interface BackupOptions extends ProgressOptions {
  /** Limits the wait for a majority at the start, but not the copy. Default: 10 seconds. */
  readonly timeoutMs?: number | undefined;
}

/** The state in a backup or in a data directory. */
export interface StateSummary {
  /** The cluster from which the state comes. */
  readonly clusterId: string;
  /** The index of the last command in the state. */
  readonly appliedIndex: number;
  /** The version of `apply` that the cluster used last. */
  readonly applyVersion: number;
  /** The size of the backup file, or of the keys and values in the directory. */
  readonly bytes: number;
}

export interface BackupSummary extends StateSummary {
  /** When the backup began, in Unix milliseconds. */
  readonly createdAtMs: number;
}

export interface RecoveryOptions extends ProgressOptions {
  /** Restores this backup file instead. */
  readonly from?: string;
  /** Verifies and describes the state, and changes no data. */
  readonly dryRun?: boolean | undefined;
}

export interface RestoreOptions extends ProgressOptions {
  /** The backup file to load into the empty `dataDir`. */
  readonly from: string;
  /** Verifies and describes the backup, and writes nothing. */
  readonly dryRun?: boolean | undefined;
}

export interface RecoverySummary extends StateSummary {
  /** Undefined after a dry run. */
  readonly newClusterId?: string | undefined;
  /** When the backup began. Undefined without `from`. */
  readonly createdAtMs?: number | undefined;
  /** Undefined with `from`. The best survivor has the highest `lastTerm`, and then the highest `lastIndex`. */
  readonly log?:
    | {
        readonly lastTerm: number;
        readonly lastIndex: number;
        /** The IDs of the members after the last entry. */
        readonly members: readonly string[];
      }
    | undefined;
  /** What an operator should know before choosing this state. */
  readonly warnings: readonly string[];
}
