import { readFileSync } from 'node:fs';
import { defaultLsmTuning } from '../lsm/tuning.ts';
import { READ_THREADS_MAX } from '../memory-budget.ts';

/** Soft resource limits of this process. Each is infinite if it is not set, or if there is no Linux `/proc`. */

const TABLES_SHARE = 1 / 16;
const OPEN_TABLES_MIN = 16;
const FILES_PER_READ_THREAD = 128;

export interface AddressSpace {
  readonly limitBytes: number;
  readonly freeBytes: number;
}

/** Returns the limit (`ulimit -v`) and the use of the address space. */
export function addressSpace(): AddressSpace {
  const limitBytes = procNumber('limits', /^Max address space +(\d+)/m) ?? Number.POSITIVE_INFINITY;
  const usedKibibytes = procNumber('status', /^VmSize:\s+(\d+)/m) ?? 0;
  return { limitBytes, freeBytes: limitBytes - 1024 * usedKibibytes };
}

/** Returns the limit on open files (`ulimit -n`). */
export function openFilesLimit(): number {
  return procNumber('limits', /^Max open files +(\d+)/m) ?? Number.POSITIVE_INFINITY;
}

/** How many descriptors a store keeps for reading tables under this `ulimit -n`. */
export function openTablesMax(filesLimit: number): number {
  return Math.min(
    Math.max(Math.floor(filesLimit * TABLES_SHARE), OPEN_TABLES_MIN),
    defaultLsmTuning.openFilesMax,
  );
}

/** How many read threads a store may start under this `ulimit -n`. */
export function readThreadsMax(filesLimit: number): number {
  return Math.min(Math.floor(filesLimit / FILES_PER_READ_THREAD), READ_THREADS_MAX);
}

function procNumber(file: string, pattern: RegExp): number | undefined {
  try {
    const digits = pattern.exec(readFileSync(`/proc/self/${file}`, 'latin1'))?.[1];
    return digits === undefined ? undefined : Number(digits);
  } catch {
    return undefined;
  }
}
