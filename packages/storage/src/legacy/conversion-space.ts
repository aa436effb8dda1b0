import { statfs } from 'node:fs/promises';
import { availableBytesOf } from '../datadir/disk-space.ts';

const FREE_BYTES_MIN = 1024 * 1024;

/**
 * Throws if the disk is too full for a new LMDB file. LMDB crashes the process if it cannot create the first pages
 * of its files. It reports a later lack of space.
 */
export async function requireSpaceForEnvironment(directory: string): Promise<void> {
  if (availableBytesOf(await statfs(directory)) < FREE_BYTES_MIN) throw new Error('the disk is full');
}
