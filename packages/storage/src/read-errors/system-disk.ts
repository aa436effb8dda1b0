import { closeSync, constants, openSync, readSync } from 'node:fs';

const PAGE_BYTES = 4_096;

/** Whether the disk itself, and not the page cache, can read this byte now. Does not throw. */
export function probeFile(path: string, offset: number): boolean {
  // Direct I/O needs aligned memory, and a resizable buffer has its own pages. Node.js 20 has these, but ES2023 does not.
  const buffer: ArrayBuffer = Reflect.construct(ArrayBuffer, [PAGE_BYTES, { maxByteLength: PAGE_BYTES }]);
  for (const flags of [constants.O_RDONLY | (constants.O_DIRECT ?? 0), constants.O_RDONLY]) {
    try {
      const fd = openSync(path, flags);
      try {
        return readSync(fd, new Uint8Array(buffer), 0, PAGE_BYTES, offset - (offset % PAGE_BYTES)) > 0;
      } finally {
        closeSync(fd);
      }
    } catch (error) {
      // `EINVAL` means that the file system has no direct I/O.
      if ((error as NodeJS.ErrnoException).code !== 'EINVAL') break;
    }
  }
  return false;
}

/** Returns the monotonic time in milliseconds. */
export function pauseThread(ms: number): number {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
  return performance.now();
}
