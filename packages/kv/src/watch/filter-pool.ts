import { binaryText, equalBytes } from '@flotilla/base';
import { decodeFilter, encodeFilter, type WatchFilter } from '@flotilla/wire';
import { PrefixBloom } from './prefix-bloom.ts';

/** The memory of a feed, and that of a filter without its key, which it holds twice. */
export const feedMemory = { feedBytes: 160, filterBytes: 384 } as const;

/** Identifies a filter in all shards. */
export function feedName(filter: WatchFilter): string {
  return binaryText(encodeFilter(filter));
}

export interface PooledFilter extends Required<WatchFilter> {
  readonly name: string;
  feeds: number;
}

/** The filters of a group's feeds. A prefix has a feed in every shard, and they all share its bytes and its name. */
export class FilterPool {
  /** An estimate of the memory of the filters and their feeds. */
  bytes = 0;
  readonly #byName = new Map<string, PooledFilter>();
  /** Keeps released filters until it is full and is built again. */
  #bloom: PrefixBloom | undefined;
  #lastDecoded:
    | { readonly bytes: Uint8Array; readonly name: string; readonly filter: WatchFilter }
    | undefined;

  get size(): number {
    return this.#byName.size;
  }

  /** Like `decodeFilter`. The commands of a prefix repeat one filter for every shard, so it remembers the last. */
  decode(bytes: Uint8Array): WatchFilter | undefined {
    const last = this.#lastDecoded;
    if (last !== undefined && equalBytes(last.bytes, bytes)) return last.filter;
    const filter = decodeFilter(bytes);
    this.#lastDecoded = filter && { bytes: new Uint8Array(bytes), name: feedName(filter), filter };
    return filter;
  }

  acquire(filter: WatchFilter): PooledFilter {
    const name = filter === this.#lastDecoded?.filter ? this.#lastDecoded.name : feedName(filter);
    let pooled = this.#byName.get(name);
    if (pooled === undefined) {
      pooled = { kind: filter.kind, key: filter.key, previous: filter.previous === true, name, feeds: 0 };
      this.#byName.set(name, pooled);
      this.#addToBloom(pooled);
      this.bytes += bytesOf(pooled);
    }
    this.bytes += feedMemory.feedBytes;
    pooled.feeds++;
    return pooled;
  }

  /**
   * Whether a filter may match the key. If none can, a write skips the search of its shard's feeds, which causes CPU
   * cache misses.
   */
  mayMatch(key: Uint8Array): boolean {
    return this.#bloom?.mayMatch(key) === true;
  }

  #addToBloom(filter: PooledFilter): void {
    if (this.#bloom !== undefined && this.#bloom.count < this.#bloom.capacity) {
      this.#bloom.add(filter.key);
      return;
    }
    this.#bloom = new PrefixBloom(1.5 * this.size);
    for (const { key } of this.#byName.values()) this.#bloom.add(key);
  }

  release(filter: PooledFilter): void {
    this.bytes -= feedMemory.feedBytes;
    if (--filter.feeds > 0) return;
    this.#byName.delete(filter.name);
    this.bytes -= bytesOf(filter);
  }
}

function bytesOf({ key }: WatchFilter): number {
  return feedMemory.filterBytes + 2 * key.length;
}
