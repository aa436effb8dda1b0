import { open } from 'node:fs/promises';

/**
 * Makes a directory's entries durable. Without this, a power cut can lose a new file even though it was
 * synced.
 */
export async function syncFolder(path: string): Promise<void> {
  const folder = await open(path, 'r');
  try {
    await folder.sync();
  } finally {
    await folder.close();
  }
}
