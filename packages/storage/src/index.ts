export type { DataDirectory, DirectoryExpectations, DirectoryOptions } from './datadir/data-directory.ts';
export { openDataDirectory } from './datadir/data-directory.ts';
export type { DirectoryHealth } from './datadir/directory-health.ts';
export { SampledDiskSpace } from './datadir/disk-space.ts';
export type { DataDirectoryProblem } from './datadir/errors.ts';
export { DataDirectoryError } from './datadir/errors.ts';
export type { StoreIdentity } from './datadir/identity.ts';
export { requireIdentity, STORAGE_FORMAT_VERSION } from './datadir/identity.ts';
export { openFilesLimit, openTablesMax } from './datadir/process-limits.ts';
export { readDataDirectory } from './datadir/read-directory.ts';
export { rollBackDirectory, rollbackVersion } from './datadir/rollback.ts';
export type { StoppedLogs, StoppedState, StoppedStore } from './datadir/stopped-directory.ts';
export { openStoppedLogs, openStoppedState } from './datadir/stopped-directory.ts';
export { syncDirectory } from './datadir/sync-directory.ts';
export type { StorageTuning } from './limits.ts';
export { keyBytesMax, storageTuning } from './limits.ts';
export { LmdbReader } from './lmdb/reader.ts';
export type { DiskStateOptions } from './lsm/disk/disk-state-store.ts';
/** @deprecated Use `DiskStateOptions` and `DiskStateStore`. */
export {
  type DiskStateOptions as LmdbStateOptions,
  DiskStateStore,
  DiskStateStore as LmdbStateStore,
} from './lsm/disk/disk-state-store.ts';
export { MemoryDisk } from './lsm/memory-disk.ts';
export type { MemoryWorld } from './memory/commits.ts';
export { MemoryLogStore } from './memory/log-store.ts';
export { type MemoryLsmOptions, MemoryLsmStore } from './memory/lsm-store.ts';
export { MemoryStateStore, type StateCopy } from './memory/state-store.ts';
export { MemoryTableStore } from './memory/table-store.ts';
export { MemoryTableView } from './memory/table-view.ts';
export { type StateSizes, stateSizesOf } from './memory-budget.ts';
export type { StoredLog, StoredRun } from './stored-log.ts';
export type { SegmentedLogOptions } from './wal/segmented-log-store.ts';
/** @deprecated Use `SegmentedLogOptions` and `SegmentedLogStore`. */
export {
  type SegmentedLogOptions as LmdbLogOptions,
  SegmentedLogStore,
  SegmentedLogStore as LmdbLogStore,
} from './wal/segmented-log-store.ts';
export { readStoredLogs } from './wal/stored-logs.ts';
