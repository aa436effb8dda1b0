// A program for what 0.4.0 added. It is only compiled. Do not adapt it to a later version.
import { type ArchiveStore, type Db, encryptedBackupStore, listRestorePoints } from '@flotilla/client';

const emptyArchive: ArchiveStore = {
  write: async () => {},
  async *read() {
    yield new Uint8Array();
  },
  directories: async () => [],
  files: async () => [{ name: 'empty', bytes: 0 }],
  delete: async () => {},
  deleteDirectory: async () => {},
};

export const fake: Pick<Db, 'expiry' | 'settle' | 'count'> = {
  expiry: async () => ({ ttl: 1_000, at: undefined }),
  settle: async () => 'not-applied',
  count: async () => 0,
};

export async function useArchive(keys: readonly Uint8Array[]): Promise<number> {
  let archive = encryptedBackupStore(emptyArchive, keys);
  if (keys.length === 0) archive = emptyArchive;
  return (await listRestorePoints(archive, 'backup')).length;
}

export async function useRequestId(db: Db, requestId: string): Promise<boolean> {
  let result = await db.atomic({ writes: [] }, { applyOnce: true, requestId });
  result = { repeated: result.repeated, increments: [] };
  return result.repeated;
}
