// Former names, kept for compatibility.

export {
  /** @deprecated Use `DiskStateOptions`. */
  type DiskStateOptions as LmdbStateOptions,
  /** @deprecated Use `DiskStateStore`. */
  DiskStateStore as LmdbStateStore,
} from './lsm/disk/disk-state-store.ts';
export {
  /** @deprecated Use `MemoryLsmStore`, which runs the whole engine. */
  MemoryTableStore,
} from './memory/table-store.ts';
export type {
  /** @deprecated Use `StoredEntryBatch`. */
  StoredEntryBatch as StoredRun,
} from './stored-log.ts';
export {
  /** @deprecated Use `SegmentedLogOptions`. */
  type SegmentedLogOptions as LmdbLogOptions,
  /** @deprecated Use `SegmentedLogStore`. */
  SegmentedLogStore as LmdbLogStore,
} from './wal/segmented-log-store.ts';
