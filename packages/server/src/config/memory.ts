import { totalmem } from 'node:os';
import { cgroupMemoryLimit } from './cgroup.ts';

const MIB = 1024 * 1024;

export const MEMORY_BYTES_MIN: number = 512 * MIB;
/** The rest is left to the page cache, through which the state file is read, and to queues that fill during faults. */
const DEFAULT_SHARE = 0.75;
/** The largest default budget outside a container. Without a container limit, the machine may be shared. */
const UNLIMITED_DEFAULT_BYTES_MAX = 2_048 * MIB;

/** The default of `--memory`, for all stores together. Without a container limit, `limitBytes` is 0 or more than the machine has. */
export function defaultMemoryBytes(
  limitBytes: number = Math.min(process.constrainedMemory() || Number.POSITIVE_INFINITY, cgroupMemoryLimit()),
  machineBytes: number = totalmem(),
  stores = 1,
): number {
  const isLimited = limitBytes > 0 && limitBytes < machineBytes;
  const bytes = isLimited
    ? DEFAULT_SHARE * limitBytes
    : Math.min(DEFAULT_SHARE * machineBytes, stores * UNLIMITED_DEFAULT_BYTES_MAX);
  return Math.max(stores * MEMORY_BYTES_MIN, Math.floor(bytes));
}
