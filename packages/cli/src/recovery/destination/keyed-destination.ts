import { BackupError, type BackupStore } from '@flotilla/client';
import { encryptedBytes, isDenied, readManifest } from '@flotilla/client/internal/backups';
import { backupIds } from '@flotilla/client/internal/timelines';
import type { Output } from '../../framework/output.ts';
import type { Destination } from './destination.ts';
import { RotatingKeys } from './rotating-keys.ts';

/** Reads manifests, newest first, until one is intact. A corrupt backup must not prevent a new one. */
async function readNewest(
  destination: Destination,
): Promise<{ id: string; signature?: string | undefined } | undefined> {
  for (const id of (await backupIds(destination)).reverse()) {
    try {
      return await readManifest(destination, id);
    } catch (error) {
      if (!(error instanceof BackupError) || error.reason === 'storage' || error.reason === 'wrong-key')
        throw error;
    }
  }
  return undefined;
}

/** Fails unless the key, or its absence, matches the latest backup. */
async function checkKey(destination: Destination, addsUnsigned: boolean): Promise<void> {
  const newest = await readNewest(destination).catch((cause: unknown) => {
    // The credentials may be allowed only to write.
    if (isDenied(cause)) return undefined;
    if (!(cause instanceof BackupError) || cause.reason !== 'wrong-key') throw cause;
    const advice = 'To start or stop encrypting, or after the loss of a key, use a new destination';
    throw new BackupError('wrong-key', `nothing was written, because ${cause.message}. ${advice}`, { cause });
  });
  if (addsUnsigned && newest?.signature !== undefined)
    throw new BackupError(
      'wrong-key',
      `nothing was written, because backup ${newest.id} is signed: add --sign-key. To stop signing, use a new destination`,
    );
}

/**
 * Encrypts a destination if there is a key file. In either case the first write checks the existing backups, so that a
 * wrong key cannot add a backup that nobody can read, nor a forgotten flag one that anybody can. With `addsUnsigned`, it also
 * refuses to follow a signed backup, which a prune would then remove.
 */
export async function withKeyFile(
  plain: Destination,
  keyFile: string | undefined,
  output?: Output,
  addsUnsigned = false,
): Promise<Destination> {
  const warn = (message: string): void =>
    output?.note(
      output.json ? JSON.stringify({ event: 'key-file-unusable', message }) : `warning: ${message}`,
    );
  const store: BackupStore = keyFile === undefined ? plain : await RotatingKeys.open(plain, keyFile, warn);
  let isChecked = false;
  const destination: Destination = {
    location: plain.location,
    async write(name, data) {
      if (!isChecked) await checkKey(destination, addsUnsigned);
      await store.write(name, data);
      isChecked = true;
    },
    read: (name) => store.read(name),
    hasOldKey: async (name) => (await store.hasOldKey?.(name)) === true,
    keyChanges: async () => (await store.keyChanges?.()) ?? 0,
    ...(keyFile !== undefined && { storedBytes: encryptedBytes }),
    isReplica: async (name) => (await plain.isReplica?.(name)) === true,
    directories: plain.directories.bind(plain),
    files: plain.files.bind(plain),
    delete: plain.delete.bind(plain),
    deleteDirectory: plain.deleteDirectory.bind(plain),
  };
  return destination;
}
