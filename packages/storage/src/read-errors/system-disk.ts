import { closeSync, constants, fstatSync, openSync, readSync } from 'node:fs';

const PAGE_BYTES = 4_096;
const CHUNK_BYTES = 1024 * 1024;

/** Whether the disk itself, and not the page cache, can read this byte now. Does not throw. */
export function probeFile(path: string, offset: number): boolean {
  return readUncached(path, offset - (offset % PAGE_BYTES), 1)?.length === 1;
}

/**
 * Reads from the disk itself, because the page cache keeps the result of a wrong read. The result is shorter if the
 * file ends, and undefined after any error. A file system without direct I/O is read through its cache.
 */
export function readUncached(
  path: string,
  offset = 0,
  bytes: number = Number.POSITIVE_INFINITY,
): Uint8Array | undefined {
  for (const flags of [constants.O_RDONLY | (constants.O_DIRECT ?? 0), constants.O_RDONLY]) {
    try {
      const fd = openSync(path, flags);
      try {
        return readAligned(fd, offset, Math.min(offset + bytes, fstatSync(fd).size));
      } finally {
        closeSync(fd);
      }
    } catch (error) {
      // `EINVAL` means that the file system has no direct I/O.
      if ((error as NodeJS.ErrnoException).code !== 'EINVAL') break;
    }
  }
  return undefined;
}

function readAligned(fd: number, from: number, to: number): Uint8Array {
  const start = from - (from % PAGE_BYTES);
  const pages = new Uint8Array(Math.ceil(Math.max(0, to - start) / PAGE_BYTES) * PAGE_BYTES);
  const size = Math.min(CHUNK_BYTES, pages.length);
  // Direct I/O needs aligned memory, and a resizable buffer has its own pages.
  const chunk = new Uint8Array(new ArrayBuffer(size, { maxByteLength: size }));
  let total = 0;
  for (let count = -1; count !== 0 && start + total < to; total += count) {
    count = readSync(fd, chunk, 0, Math.min(size, pages.length - total), start + total);
    pages.set(chunk.subarray(0, count), total);
  }
  return pages.subarray(from - start, Math.min(total, to - start));
}

/** Returns the monotonic time in milliseconds. */
export function pauseThread(ms: number): number {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
  return performance.now();
}
