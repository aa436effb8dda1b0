/** A read can return wrong bytes without an error. These functions let no decision depend on a single read. */
import { readFileSync, readSync } from 'node:fs';
import { isReadError, usingFile } from '@flotilla/base';
import { readUncached } from './system-disk.ts';

/** Reads a small file. If that fails, or `decode` throws, it reads the file again from the disk itself. */
export function decodeFile<T>(path: string, decode: (bytes: Uint8Array) => T): T {
  try {
    return decode(readFileSync(path));
  } catch {
    return decode(usingFile(path, () => readUncached(path) ?? readFileSync(path)));
  }
}

/**
 * Reads bytes that have no checksum, and returns their count. It reads twice, and a third time if a read fails or the
 * two differ.
 */
export function readConfirmed(fd: number, into: Uint8Array, offset: number): number {
  const read = (target: Uint8Array): Uint8Array =>
    target.subarray(0, readSync(fd, target, 0, target.length, offset));
  try {
    const first = read(into);
    if (Buffer.compare(first, read(Buffer.allocUnsafe(into.length))) === 0) return first.length;
  } catch (error) {
    if (!isReadError(error)) throw error;
  }
  return read(into).length;
}
