import { type StatsFs, statfsSync } from 'node:fs';
import type { DiskSpace } from '@flotilla/ports';
import { reserveLimits, storageTuning } from '../limits.ts';
import { DataDirectoryError } from './errors.ts';

/** Samples the free space under a path when it is asked for, at most once in `diskSampleMs`. */
export class SampledDiskSpace implements DiskSpace {
  readonly #path: string;
  #latest: StatsFs;
  #sampledAtMs = performance.now();

  constructor(path: string) {
    this.#path = path;
    this.#latest = statfsSync(path);
  }

  freeBytes(): number {
    return Math.max(0, this.usableBytes - reserveLimits.bytesMax);
  }

  totalBytes(): number {
    return this.#latest.blocks * blockBytesOf(this.#latest);
  }

  /** Stops sampling. */
  close(): void {
    this.#sampledAtMs = Number.POSITIVE_INFINITY;
  }

  /** What the store can still write, including its reserve. */
  protected get usableBytes(): number {
    if (performance.now() - this.#sampledAtMs >= storageTuning.diskSampleMs) this.sample();
    return availableBytesOf(this.#latest);
  }

  /** Takes a sample now, and returns the bytes that are available in the file system. */
  protected sample(): number {
    this.#sampledAtMs = Math.max(this.#sampledAtMs, performance.now());
    try {
      this.#latest = statfsSync(this.#path);
    } catch {
      // The previous sample stays in use. The next commit detects a failed disk.
    }
    return availableBytesOf(this.#latest);
  }
}

export function availableBytesOf(stats: StatsFs): number {
  return stats.bavail * blockBytesOf(stats);
}

/**
 * Returns the unit of a file system's block counts. Counts are in units of `frsize`, which Node.js 26.0
 * omits. On virtiofs, `bsize` is far larger.
 */
function blockBytesOf({ bsize, frsize }: StatsFs & { readonly frsize?: number }): number {
  return frsize || bsize;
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

/**
 * Throws if the directory is on a network file system. Network file systems lack the memory map and sync guarantees
 * that LMDB requires (rule L14).
 */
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
