import { rm } from 'node:fs/promises';
import { join } from 'node:path';

/** Where a compaction writes its copy: inside the state directory, and so on the same file system. */
export function copyDirectoryOf(statePath: string): string {
  return join(statePath, 'compaction');
}

/** The contents are never needed: the copy counts only once it is renamed. */
export function removeCopyDirectory(statePath: string): Promise<void> {
  return rm(copyDirectoryOf(statePath), { recursive: true, force: true });
}
