import { BackupError, encryptedBackupStore } from '@flotilla/client';
import { latestBackupId } from './catalog.ts';
import type { Destination } from './destination.ts';
import { readEncryptionKeys } from './encryption-keys.ts';

/** Fails unless the key, or its absence, matches the latest backup. */
async function checkKey(destination: Destination): Promise<void> {
  try {
    await latestBackupId(destination);
  } catch (cause) {
    if (!(cause instanceof BackupError)) throw cause;
    // Neither a corrupt backup nor credentials that can only write may prevent a new backup.
    if (cause.reason !== 'wrong-key') return;
    const advice = 'To start or stop encrypting, or after the loss of a key, use a new destination';
    throw new BackupError('wrong-key', `nothing was written, because ${cause.message}. ${advice}`, { cause });
  }
}

/**
 * Encrypts a destination if there is a key file. In either case the first write checks the existing backups, so that a
 * wrong key cannot add a backup that nobody can read, nor a forgotten flag one that anybody can.
 */
export async function withKeyFile(plain: Destination, keyFile: string | undefined): Promise<Destination> {
  const store =
    keyFile === undefined ? plain : encryptedBackupStore(plain, await readEncryptionKeys(keyFile));
  let isChecked = false;
  const destination: Destination = {
    location: plain.location,
    async write(name, data) {
      if (!isChecked) await checkKey(destination);
      await store.write(name, data);
      isChecked = true;
    },
    read: (name) => store.read(name),
    directories: plain.directories.bind(plain),
    files: plain.files.bind(plain),
    delete: plain.delete.bind(plain),
    deleteDirectory: plain.deleteDirectory.bind(plain),
  };
  return destination;
}
