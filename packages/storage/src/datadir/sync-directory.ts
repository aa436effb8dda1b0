import { open } from 'node:fs/promises';

/**
 * Makes a directory's entries durable. Without this, a power cut can lose a new file even though it was
 * synced.
 */
export async function syncDirectory(path: string): Promise<void> {
  const directory = await open(path, 'r');
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}
