/** What the backup and the recovery of the Raft library share with those of a store. */

export { type DataDirectory, DataDirectoryError, pathExists } from '@flotilla/storage';
export { readIdentity } from '@flotilla/storage/internal/identity';
export { readOnlyStore } from '@flotilla/storage/internal/read-only-store';
export { unlessAbsent, writeFileAtomically } from '../objects/files.ts';
export { withOfflineDirectory } from '../recovery/offline-directory.ts';
