export { AccessCheck } from './datadir/access-check.ts';
export type { DataDirectory, DirectoryExpectations } from './datadir/data-directory.ts';
export { openDataDirectory } from './datadir/data-directory.ts';
export type { DirectoryHealth } from './datadir/directory-health.ts';
export { SampledDiskSpace } from './datadir/disk-space.ts';

export { DataDirectoryError } from './datadir/errors.ts';
export type { StoreIdentity } from './datadir/identity.ts';
export { requireIdentity, STORAGE_FORMAT_VERSION } from './datadir/identity.ts';
export { pathExists } from './datadir/path-exists.ts';
export { openFilesLimit, openTablesMax, readThreadsMax } from './datadir/process-limits.ts';
export { readDataDirectory } from './datadir/read-directory.ts';
export type { StoppedLogs, StoppedState, StoppedStore } from './datadir/stopped-directory.ts';
export { openStoppedLogs, openStoppedState } from './datadir/stopped-directory.ts';
export { syncDirectory } from './datadir/sync-directory.ts';

export { DiskStateStore } from './lsm/disk/disk-state-store.ts';
export { MemoryDisk } from './lsm/memory-disk.ts';
export type { MemoryWorld } from './memory/commits.ts';
export { MemoryLogStore } from './memory/log-store.ts';
export { type MemoryLsmOptions, MemoryLsmStore } from './memory/lsm-store.ts';
export { MemoryStateStore } from './memory/state-store.ts';
export { MemoryTableView } from './memory/table-view.ts';
export { type StateSizes, stateSizesOf } from './memory-budget.ts';
export { decodeFile } from './read-errors/read-again.ts';
export type { StoredLog } from './stored-log.ts';

export { SegmentedLogStore } from './wal/segmented-log-store.ts';
export { readStoredLogs } from './wal/stored-logs.ts';
