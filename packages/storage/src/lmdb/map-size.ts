import { DataDirectoryError } from '../datadir/errors.ts';
import { type AddressSpace, addressSpace } from '../datadir/process-limits.ts';

/**
 * Sizes LMDB's memory maps. When a transaction outgrows the map, the `lmdb` package maps the file again at twice the
 * size and keeps the old map, so open readers and pending writes stay valid. It does not survive a failed `mmap`,
 * however, either then or at open (SIGSEGV). The address space is therefore checked beforehand.
 */

const MIB = 1024 * 1024;
/**
 * The spare address space of a map in a process without a limit. Without a limit address space is free, whereas
 * after a remap every page faults again.
 */
const UNLIMITED_HEADROOM_BYTES = 64 * 1024 * MIB;
const LIMITED_HEADROOM_BYTES = 1024 * MIB;
/** Left unmapped for the heap, buffers and thread stacks. */
const RESERVED_BYTES = 512 * MIB;
/** Bounds on the existing pages that one transaction copies and the new pages that it fills. */
const COPIED_BYTES_MAX = 512 * MIB;
const ADDED_BYTES_MAX = 128 * MIB;

/** How far the used part of a file can extend after one more transaction. */
export function bytesAfterTransaction(usedBytes: number): number {
  return usedBytes + Math.min(usedBytes, COPIED_BYTES_MAX) + ADDED_BYTES_MAX;
}

/** The map size for opening a file for writing. Throws if the limit leaves too little. */
export function initialMapBytes(
  path: string,
  usedBytes: number,
  space: AddressSpace = addressSpace(),
): number {
  if (!Number.isFinite(space.limitBytes)) return usedBytes + UNLIMITED_HEADROOM_BYTES;
  const minimum = bytesAfterTransaction(usedBytes + ADDED_BYTES_MAX / 2);
  const fault = mapFault(path, minimum, space);
  if (fault !== undefined) throw fault;
  // Leaves space for a second map: that of a file that is being converted.
  const share = (space.freeBytes - RESERVED_BYTES - minimum) / 4;
  const headroom = Math.min(share, Math.max(usedBytes, LIMITED_HEADROOM_BYTES));
  return minimum + Math.floor(headroom / MIB) * MIB;
}

/** Why a map of this size cannot be created; undefined if it can. */
export function mapFault(
  path: string,
  mapBytes: number,
  { limitBytes, freeBytes }: AddressSpace = addressSpace(),
): DataDirectoryError | undefined {
  const missingBytes = mapBytes + RESERVED_BYTES - freeBytes;
  if (missingBytes <= 0) return undefined;
  return new DataDirectoryError(
    'address-space',
    `the address space limit (ulimit -v) of ${Math.floor(limitBytes / MIB)} MiB is too low: mapping ${path} needs ` +
      `at least ${Math.ceil(missingBytes / MIB)} MiB more. The data is intact. Raise or remove the limit ` +
      '(LimitAS in systemd) and restart',
    { environment: path, limitBytes, missingBytes },
  );
}
