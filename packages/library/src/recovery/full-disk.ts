import type { DiskSpace } from '@flotilla/ports';
import { FileError } from '../backup/errors.ts';

const CHECK_MS = 1_000;

/** Awaits a commit. On a full disk, the storage would wait for space indefinitely, which suits only a running node. */
export function unlessDiskFull(
  { path, disk }: { readonly path: string; readonly disk: Pick<DiskSpace, 'isExhausted'> },
  commit: Promise<void>,
): Promise<void> {
  const full = Promise.withResolvers<void>();
  const timer = setInterval(() => {
    if (disk.isExhausted?.() === true)
      full.reject(new FileError(`the disk of ${path} is full: add space, and repeat the call`));
  }, CHECK_MS);
  return Promise.race([commit, full.promise]).finally(() => clearInterval(timer));
}
