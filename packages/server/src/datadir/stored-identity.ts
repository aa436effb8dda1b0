import { readdir } from 'node:fs/promises';
import { readIdentity } from '@flotilla/storage/internal/identity';
import { unlessAbsent } from '../objects/files.ts';

/** What a new volume holds, or a directory whose first opening was interrupted. */
const IGNORED_FILES = /^(lost\+found|\.gitignore|lock\.json|lock-\w+\.sock(\.new)?|identity\.json\.tmp)$/;

/** The cluster ID is empty for a directory that is missing or holds no data. Returns undefined if it has unrelated files. */
export async function storedIdentity(
  directory: string,
): Promise<{ readonly clusterId: string; readonly storeId?: string } | undefined> {
  const file = await readIdentity(directory);
  if (file !== undefined) return file.identity;
  const names = (await unlessAbsent(readdir(directory))) ?? [];
  return names.every((name) => IGNORED_FILES.test(name)) ? { clusterId: '' } : undefined;
}
