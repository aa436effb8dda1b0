import { checkpointLimits, recordCacheLimits } from './limits.ts';

const MIB = 1024 * 1024;

/** The limits of the state store that depend on the available memory. */
export interface StateSizes {
  /** A memtable can grow to this size while its keys share pages of the state file. */
  readonly memtableBytes: number;
  readonly cacheBytes: number;
  /** Memory for the validated leaves that scans keep. */
  readonly leafCacheBytes: number;
  /** Existing pages of 4 KiB that one checkpoint may copy. LMDB holds them in memory until it commits. */
  readonly checkpointPages: number;
}

/** For a store that is opened without a budget. */
export const fixedStateSizes: StateSizes = {
  memtableBytes: checkpointLimits.bytesMax,
  cacheBytes: recordCacheLimits.bytesMax,
  leafCacheBytes: 2 * MIB,
  checkpointPages: checkpointLimits.putsMax,
};

/** The JavaScript heap, network buffers, cached log entries and cached pages of a store under steady load. */
export const PROCESS_BYTES: number = 320 * MIB;
/** Memory per byte that a memtable or the cache counts: indexes, and arrays that double when they are full. */
export const ALLOCATION_FACTOR = 2;
/** A memtable or the cache holds at most one key per this many bytes of its limit, which bounds its indexes. */
export const BYTES_PER_KEY = 256;

/** LMDB writes dirty pages early beyond 131,072. */
const DIRTY_BYTES_MAX = 512 * MIB;
const PAGE_BYTES = 4_096;
/** A copied page can also split. */
const DIRTY_BYTES_PER_PAGE = 2 * PAGE_BYTES;
const DIRTY_SHARE = 0.45;
/** Of what the dirty pages leave, for each of the two memtables. */
const MEMTABLE_SHARE = 0.3;
/** A restart after a crash replays up to two memtables. */
const MEMTABLE_BYTES_MAX = 128 * MIB;
/** Doubling the index of a larger cache would stall the event loop for longer than a lease. */
const CACHE_BYTES_MAX = 512 * MIB;
/** Of what the memtables leave. */
const LEAF_CACHE_SHARE = 0.25;
/** Every checkpoint empties the leaf cache, so scans would not fill a larger one. */
const LEAF_CACHE_BYTES_MAX = 96 * MIB;

/** Divides a budget of at least 512 MiB for the anonymous memory of a store (decision 80). */
export function stateSizesOf(memoryBytes: number): StateSizes {
  const stateBytes = memoryBytes - PROCESS_BYTES;
  const dirtyBytes = Math.min(DIRTY_SHARE * stateBytes, DIRTY_BYTES_MAX);
  const countedBytes = (stateBytes - dirtyBytes) / ALLOCATION_FACTOR;
  const memtableBytes = Math.floor(Math.min(MEMTABLE_SHARE * countedBytes, MEMTABLE_BYTES_MAX));
  const restBytes = ALLOCATION_FACTOR * (countedBytes - 2 * memtableBytes);
  const leafCacheBytes = Math.floor(Math.min(LEAF_CACHE_SHARE * restBytes, LEAF_CACHE_BYTES_MAX));
  return {
    memtableBytes,
    cacheBytes: Math.floor(Math.min((restBytes - leafCacheBytes) / ALLOCATION_FACTOR, CACHE_BYTES_MAX)),
    leafCacheBytes,
    checkpointPages:
      dirtyBytes === DIRTY_BYTES_MAX
        ? checkpointLimits.putsMax
        : Math.floor(dirtyBytes / DIRTY_BYTES_PER_PAGE),
  };
}

/**
 * Converts the page limit to the page size of a file. Under an address space limit, buffers keep their fixed sizes at
 * most, because `map-size.ts` leaves no more room for them and for the growth of the file.
 */
export function fitSizes(sizes: StateSizes, pageBytes: number, addressLimitBytes: number): StateSizes {
  const most = Number.isFinite(addressLimitBytes) ? fixedStateSizes : sizes;
  return {
    memtableBytes: Math.min(sizes.memtableBytes, most.memtableBytes),
    cacheBytes: Math.min(sizes.cacheBytes, most.cacheBytes),
    leafCacheBytes: Math.min(sizes.leafCacheBytes, most.leafCacheBytes),
    checkpointPages: Math.floor((sizes.checkpointPages * PAGE_BYTES) / pageBytes),
  };
}
