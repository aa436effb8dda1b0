import type { RangeChunk } from './range-chunk.ts';
import type { FillLimits } from './range-fill.ts';

export interface RangeCacheOptions {
  /** The memory for the caches of all groups. */
  readonly bytesMax: number;
  /** The usual number of records in a chunk. */
  readonly chunkRecords?: number;
  /** Compares each use of the cache with the stored records, and throws if they differ. */
  readonly verifies?: boolean;
}

export interface RangeCacheStats {
  bytes: number;
  /** Pages and counts. */
  hits: number;
  misses: number;
}

/** What the pool and its owner need of a `RangeCache`. */
interface PooledCache {
  readonly gid: number;
  readonly groupBytes: number;
  clear(): void;
  evict(chunk: RangeChunk): void;
  prefetchFill(done: () => void): boolean;
  continueFill(): void;
}

const CHUNK_RECORDS = 128;
const FILL_BYTES_MAX = 2_097_152;
/** The places at which scans have recently missed. */
const PLACES_MAX = 4_096;
/** In a full cache, scans must miss for this many times the work of a fill before the next one. This bounds the waste on data that does not fit. */
const MISSES_PER_FILL = 32;

/** The memory that the range caches of a store share. It decides when a range is added, and which chunks are evicted. */
export class RangeCachePool {
  readonly stats: RangeCacheStats = { bytes: 0, hits: 0, misses: 0 };
  readonly chunkRecords: number;
  readonly fillLimits: FillLimits;
  readonly verifies: boolean;
  /** The caches of the groups that are scanned. The owner must clear those whose groups it has closed. */
  readonly caches: Set<PooledCache> = new Set();
  /** The only cache that has a fill. The owner must run its steps. */
  filling: PooledCache | undefined;
  readonly #chunkBytesMax: number;
  /** In the order of the eviction clock. */
  readonly #chunks = new Map<RangeChunk, PooledCache>();
  readonly #missedSeeks = new Map<number, number>();
  #seeksUntilFill = 0;

  constructor({ bytesMax, chunkRecords = CHUNK_RECORDS, verifies = false }: RangeCacheOptions) {
    this.chunkRecords = chunkRecords;
    this.verifies = verifies;
    this.fillLimits = {
      shardRecords: Math.ceil(chunkRecords / 4),
      bytes: Math.min(FILL_BYTES_MAX, bytesMax / 16),
    };
    this.#chunkBytesMax = bytesMax - 2 * this.fillLimits.bytes;
  }

  /**
   * Records a read that must seek in `seeks` of a group's `shards`, because a place is not cached. Returns whether to start a fill there.
   * That takes two scans of the whole group, so a pass over all keys caches nothing.
   */
  admits(place: number, seeks: number, shards: number): boolean {
    const missedSeeks = this.#missedSeeks;
    if (missedSeeks.size === PLACES_MAX) missedSeeks.clear();
    const total = seeks + (missedSeeks.get(place) ?? 0);
    missedSeeks.set(place, total);
    this.#seeksUntilFill = Math.max(0, this.#seeksUntilFill - seeks);
    if (total < 2 * shards || this.filling !== undefined || (this.isFull && this.#seeksUntilFill > 0))
      return false;
    missedSeeks.delete(place);
    return true;
  }

  /** Whether memory is free, and would hold all records of the groups that are scanned. A fill then need not wait for a second miss. */
  get hasRoomForAll(): boolean {
    let bytes = this.fillLimits.bytes;
    for (const cache of this.caches) bytes += cache.groupBytes;
    return bytes <= this.#chunkBytesMax && !this.isFull;
  }

  get isFull(): boolean {
    return this.stats.bytes + this.fillLimits.bytes > this.#chunkBytesMax;
  }

  /** Records the work of a fill. A record costs about as much as a seek. */
  chargeFill(seeks: number): void {
    this.#seeksUntilFill = MISSES_PER_FILL * seeks;
  }

  add(chunk: RangeChunk, cache: PooledCache): void {
    this.#chunks.set(chunk, cache);
    this.stats.bytes += chunk.memoryBytes;
  }

  remove(chunk: RangeChunk): void {
    this.#chunks.delete(chunk);
    this.stats.bytes -= chunk.memoryBytes;
  }

  /** Evicts chunks until the rest fit. One that was scanned since its last turn stays for another round. */
  trim(): void {
    if (this.stats.bytes <= this.#chunkBytesMax) return;
    for (const [chunk, cache] of this.#chunks) {
      if (chunk.isUsed) {
        chunk.isUsed = false;
        this.#chunks.delete(chunk);
        this.#chunks.set(chunk, cache);
      } else cache.evict(chunk);
      if (this.stats.bytes <= this.#chunkBytesMax) return;
    }
  }
}
