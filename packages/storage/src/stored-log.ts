import type { Entry, GroupName, HardState } from '@flotilla/base';
import type { ReplicaRecord } from '@flotilla/ports';

/** The stored log of one group, for inspection and conversion. */
export interface StoredLog {
  readonly group: GroupName;
  /** Undefined if missing or unreadable. */
  readonly record: ReplicaRecord | undefined;
  readonly hardState: HardState | undefined;
  /** Problems with the replica record or the hard state. */
  readonly damage: readonly string[];
  /** Yields the stored batches in order. */
  runs(): Generator<StoredEntryBatch>;
}

/** Entries that were written at once, under one checksum. */
export interface StoredEntryBatch {
  readonly first: number;
  /** Empty on a checksum mismatch. */
  readonly entries: readonly Entry[];
  /** Why the entries are corrupt or do not follow the preceding batch. */
  readonly damage: string | undefined;
  /** Set if the damage is an I/O error, so that the entries may be intact. */
  readonly readError?: Error;
}
