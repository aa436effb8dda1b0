import { ALLOCATION_FACTOR, PROCESS_BYTES } from '../memory-budget.ts';
import type { ReaderLimits } from './table/table-reader.ts';

const MIB = 1024 * 1024;
/** The worker thread, and the entries of one table on their way to it. */
const WORKER_BYTES = 80 * MIB;
/** A restart after a crash replays up to two memtables. */
const MEMTABLE_BYTES_MAX = 64 * MIB;
/** Doubling the index of a larger record cache would stall the event loop for longer than a lease. */
const CACHE_BYTES_MAX = 512 * MIB;

export interface LsmSizes extends Omit<ReaderLimits, 'openFilesMax'> {
  /** For each of the two memtables. */
  readonly memtableBytes: number;
  /** For the record cache. */
  readonly cacheBytes: number;
}

/** Divides a budget of at least 512 MiB for the anonymous memory of a store. */
export function lsmSizesOf(memoryBytes: number): LsmSizes {
  const stateBytes = memoryBytes - PROCESS_BYTES - WORKER_BYTES;
  const memtableBytes = Math.floor(Math.min(stateBytes / 5 / ALLOCATION_FACTOR, MEMTABLE_BYTES_MAX));
  const restBytes = stateBytes - 2 * ALLOCATION_FACTOR * memtableBytes;
  return {
    memtableBytes,
    // A lookup needs an index block of every run, so these come first. They take about 3 bytes per record.
    indexCacheBytes: Math.floor(restBytes / 2),
    blockCacheBytes: Math.floor(restBytes / 8),
    cacheBytes: Math.floor(Math.min((3 * restBytes) / 8 / ALLOCATION_FACTOR, CACHE_BYTES_MAX)),
  };
}
