import { totalmem } from 'node:os';
import { cgroupMemoryLimit } from './cgroup.ts';

const MIB = 1024 * 1024;

export const MEMORY_BYTES_MIN: number = 512 * MIB;
/** The rest is left to the page cache, through which the state file is read, and to queues that fill during faults. */
const DEFAULT_SHARE = 0.75;
/** The largest default budget outside a container. Without a container limit, the machine may be shared. */
const UNLIMITED_DEFAULT_BYTES_MAX = 2_048 * MIB;

/** In a container or machine below this size, a store limits its memory outside the budget more strictly (decision 219). */
const SMALL_BYTES = 1_280 * MIB;
const QUEUE_SCALE_MIN = 1 / 8;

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
}: Partial<Record<'stores' | 'containerBytes' | 'machineBytes' | 'usableBytes', number>> = {}): number {
  const bytesMax =
    containerBytes < machineBytes ? Number.POSITIVE_INFINITY : stores * UNLIMITED_DEFAULT_BYTES_MAX;
  return Math.max(stores * MEMORY_BYTES_MIN, Math.floor(Math.min(DEFAULT_SHARE * usableBytes, bytesMax)));
}

/** The memory of a store: that of a container with this default budget, unless its own container or machine has less. */
export function storeBytesOf(budgetBytes: number, usableBytes: number = availableBytes()): number {
  return Math.max(MEMORY_BYTES_MIN, Math.min(Math.floor(budgetBytes / DEFAULT_SHARE), usableBytes));
}

export function isMemorySmall(): boolean {
  return availableBytes() < SMALL_BYTES;
}

/** Returns the factor for the limits of the clients' queues, given the size of the container or machine. */
export function queueScaleOf(bytes: number = availableBytes()): number {
  const share = (bytes - MEMORY_BYTES_MIN) / (SMALL_BYTES - MEMORY_BYTES_MIN);
  return QUEUE_SCALE_MIN + (1 - QUEUE_SCALE_MIN) * Math.max(0, Math.min(1, share));
}
