import { totalmem } from 'node:os';
import { cgroupMemoryLimit } from './cgroup.ts';

const MIB = 1024 * 1024;

export const MEMORY_BYTES_MIN: number = 512 * MIB;
/** The rest is left to the page cache, through which the state file is read, and to what clients make the store hold. */
const DEFAULT_SHARE = 0.75;
/** The largest default budget outside a container. Without a container limit, the machine may be shared. */
const UNLIMITED_DEFAULT_BYTES_MAX = 2_048 * MIB;

/** In a container or machine below this size, a store frees its garbage sooner (docs/internals/memory.md#small-containers). */
const SMALL_BYTES = 1_280 * MIB;
/** The part of the budget's share for the process that an empty store leaves to its clients. */
const BOUND_BYTES_MIN = 256 * MIB;

type Sizes = Partial<Record<'containerBytes' | 'machineBytes' | 'usableBytes', number>>;

/** Includes `ulimit -v` and `ulimit -d`, which `process.constrainedMemory` reports. */
function availableBytes(): number {
  return Math.min(process.constrainedMemory() || Number.POSITIVE_INFINITY, cgroupMemoryLimit(), totalmem());
}

/**
 * The default of `--memory`, for all stores together. Only a container's limit can raise it, because only that shows that the
 * memory is meant for the stores. Without one, `containerBytes` is more than the machine has.
 */
export function defaultMemoryBytes({
  stores = 1,
  containerBytes = cgroupMemoryLimit(),
  machineBytes = totalmem(),
  usableBytes = availableBytes(),
}: Sizes & { readonly stores?: number } = {}): number {
  const bytesMax =
    containerBytes < machineBytes ? Number.POSITIVE_INFINITY : stores * UNLIMITED_DEFAULT_BYTES_MAX;
  return Math.max(stores * MEMORY_BYTES_MIN, Math.floor(Math.min(DEFAULT_SHARE * usableBytes, bytesMax)));
}

/** The memory of a store, given its budget. Other stores may share its container, so it counts only on that whose default this budget is. */
export function storeBytesOf(
  budgetBytes: number,
  {
    containerBytes = cgroupMemoryLimit(),
    machineBytes = totalmem(),
    usableBytes = availableBytes(),
  }: Sizes = {},
): number {
  const bytes = containerBytes < machineBytes ? Math.floor(budgetBytes / DEFAULT_SHARE) : 2 * budgetBytes;
  return Math.max(MEMORY_BYTES_MIN, Math.min(bytes, usableBytes));
}

/** The bound on all that clients can make a store hold. */
export function boundBytesOf(budgetBytes: number, storeBytes: number = storeBytesOf(budgetBytes)): number {
  return BOUND_BYTES_MIN + Math.max(0, storeBytes - budgetBytes);
}

export function isMemorySmall(): boolean {
  return availableBytes() < SMALL_BYTES;
}
