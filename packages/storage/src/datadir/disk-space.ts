import { type StatsFs, statfs, statfsSync } from 'node:fs';
import type { DiskSpace } from '@flotilla/ports';
import { freeSpaceLimits, storageTuning } from '../limits.ts';
import { DataDirectoryError } from './errors.ts';

/**
 * Samples the free space under a path, without keeping the process alive. LMDB does not shrink its files, so
 * reusable pages of the state file count as free; otherwise a full store could never recover.
 */
export class SampledDiskSpace implements DiskSpace {
  readonly #idleBytes: () => number;
  #vacantBytes = 0;
  #freeBytes = 0;
  #totalBytes = 0;
  #isClosed = false;
  readonly #timer: NodeJS.Timeout;

  /** `idleBytes` returns the reusable space in the state file. */
  constructor(path: string, idleBytes: () => number) {
    this.#idleBytes = idleBytes;
    this.#recordSample(statfsSync(path));
    this.#timer = setInterval(() => {
      statfs(path, (error, now) => {
        // Skip a failed sample; the next commit detects a failed disk.
        if (error === null && !this.#isClosed) this.#recordSample(now);
      });
    }, storageTuning.diskSampleMs).unref();
  }

  freeBytes(): number {
    return this.#freeBytes;
  }

  vacantBytes(): number {
    return this.#vacantBytes;
  }

  totalBytes(): number {
    return this.#totalBytes;
  }

  close(): void {
    this.#isClosed = true;
    clearInterval(this.#timer);
  }

  #reusableBytes(): number {
    try {
      return this.#idleBytes();
    } catch {
      // LMDB cannot count the pages of a corrupt file. Reads and checkpoints report the corruption.
      return 0;
    }
  }

  #recordSample({ bavail, blocks, bsize, frsize }: StatsFs & { readonly frsize?: number }): void {
    // Counts are in units of `frsize`, which older Node.js versions omit. On virtiofs, `bsize` is far larger.
    const blockBytes = frsize || bsize;
    const availableBytes = bavail * blockBytes;
    const beyondLogBytes = availableBytes - freeSpaceLimits.logReserveBytes;
    const idleBytes = Math.max(0, this.#reusableBytes() - freeSpaceLimits.neededBytes);
    const usableBytes = Math.max(0, beyondLogBytes + idleBytes);
    // The log is a separate file and cannot use the state file's free pages.
    const isScarce = availableBytes < freeSpaceLimits.availableBytesMin;
    this.#freeBytes = isScarce ? Math.min(availableBytes, usableBytes) : usableBytes;
    this.#vacantBytes = Math.max(0, beyondLogBytes);
    this.#totalBytes = blocks * blockBytes;
  }
}

/** Linux magic numbers of file systems whose locks or memory maps are not local. */
const networkFileSystems: ReadonlyMap<number, string> = new Map([
  [0x6969, 'NFS'],
  [0x517b, 'SMB'],
  [0xff534d42, 'CIFS'],
  [0xfe534d42, 'SMB2'],
  [0x00c36400, 'Ceph'],
  [0x5346414f, 'AFS'],
  [0x73757245, 'Coda'],
  [0x564c, 'NCP'],
  [0x0bd00bd3, 'Lustre'],
  [0x01161970, 'GFS2'],
  [0x7461636f, 'OCFS2'],
  [0x47504653, 'GPFS'],
]);

/** Name of the network file system with that magic number; undefined for a local one. */
export function networkFileSystem(magic: number): string | undefined {
  return networkFileSystems.get(magic >>> 0);
}

/** Network file systems lack the memory map and sync guarantees that LMDB requires (rule L14). */
export function refuseNetworkFileSystem(directory: string, magic: number = statfsSync(directory).type): void {
  if (process.platform !== 'linux') return;
  const name = networkFileSystem(magic);
  if (name === undefined) return;
  throw new DataDirectoryError(
    'network-file-system',
    `${directory} is on ${name}, a network file system, on which acknowledged writes can be lost. Put the ` +
      'data directory on a local disk or a block volume',
    { directory, fileSystem: name },
  );
}
