/** What the backup and the recovery of the Raft library share with those of a store. */

export { type DataDirectory, DataDirectoryError } from '@flotilla/storage';
export { readOnlyStore } from '@flotilla/storage/internal/read-only-store';
export { deleteAddressBook, storedAddresses } from '../address-book-file.ts';
export { withOfflineDirectory } from '../recovery/offline-directory.ts';
export { unusedBackupPath, withBackup, writeBackup } from './library-backup-file.ts';
export { storedIdentity } from './stored-identity.ts';
