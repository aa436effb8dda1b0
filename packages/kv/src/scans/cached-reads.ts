import { compareBytes, must, Scratch, startsWithBytes } from '@flotilla/base';
import type { StateView } from '@flotilla/ports';
import type { Read } from '@flotilla/wire';
import type { ReadContext } from '../commands/shard-reads.ts';
import { keyUnder } from '../records/keys.ts';
import { recordValueBytes } from '../records/record-format.ts';
import type { Shard } from '../shards/shard.ts';
import { CacheCheck } from './cache-check.ts';
import type { MergedPage } from './merged-page.ts';
import type { RangeCache } from './range-cache.ts';
import { endOf } from './scan-bounds.ts';

/** A read of one shard skips the items of all others. Beyond this many chunks, a seek is cheaper. */
const SHARD_READ_CHUNKS_MAX = 16;
/** Bounds the work of a page whose shards have few of the group's records. */
const SKIPPED_ITEMS_MAX = 65_536;

/** As for a lazy scan of the store, a large record has the right length, but only its head is valid. */
type Visitor = (shard: Shard, name: Uint8Array, record: Uint8Array, isLarge: boolean) => boolean;

const largeRecord = new Scratch();

/** Answers scans and counts from the range cache of a group. */
export class CachedReads {
  readonly #cache: RangeCache;
  #lastRead = 0;

  constructor(cache: RangeCache) {
    this.#cache = cache;
  }

  /**
   * Adds the records to a page of a non-empty range, and returns whether there are more. Returns undefined if they are not all
   * cached; the caller must then discard the page.
   */
  merge(page: MergedPage, shards: readonly Shard[], context: ReadContext | undefined): boolean | undefined {
    let more = false;
    const isCached = this.#visit(page.store, page.read, shards, context, (shard, name, record, isLarge) => {
      more = page.hasExpired(shard, record)
        ? !page.skip(shard, name, record)
        : !page.add(shard, name, record, isLarge ? recordValueBytes(record) : 0);
      return !more;
    });
    if (!isCached) return undefined;
    for (const shard of shards) page.noteLocks(shard);
    return more;
  }

  /** Returns the view on which to execute a scan or count of one shard: the cached range of that read, or else `store`. */
  viewFor(store: StateView, read: Read, shard: Shard, context: ReadContext | undefined): StateView {
    if (hasOneKeyAtMost(read)) return store;
    this.#select([shard]);
    let chunks = 0;
    const gap = this.#cache.walk(read, () => ++chunks <= SHARD_READ_CHUNKS_MAX);
    if (gap !== undefined || chunks > SHARD_READ_CHUNKS_MAX) {
      this.#noteMiss(read, gap, 1, context);
      return store;
    }
    return {
      get: (key) => store.get(key),
      scan: (_from, _to, visit) => {
        this.#visit(store, read, [shard], context, (_shard, name, record, isLarge) => {
          const key = keyUnder(shard.recordHead, name);
          return visit(key, record, isLarge ? () => must(store.get(key), 'a cached record') : undefined);
        });
      },
    };
  }

  /** Marks the shards of a read. Returns false if it names one twice. */
  #select(shards: readonly Shard[]): boolean {
    const id = ++this.#lastRead;
    for (const shard of shards) {
      if (shard.ranges === undefined) this.#cache.reset();
      if (shard.lastCachedRead === id) return false;
      shard.lastCachedRead = id;
    }
    return true;
  }

  /** Visits the records of the shards in scan order. Returns false if the cache lacks some of those that `visit` wants. */
  #visit(
    store: StateView,
    read: Read,
    shards: readonly Shard[],
    context: ReadContext | undefined,
    visit: Visitor,
  ): boolean {
    if (!this.#select(shards)) return false;
    const { pool } = this.#cache;
    const id = this.#lastRead;
    const isDryRun = context?.isDryRun === true;
    const check = pool.verifies && !isDryRun ? new CacheCheck(read) : undefined;
    let skipsLeft = SKIPPED_ITEMS_MAX;
    const gap = this.#cache.walk(read, (chunk, begin, end) => {
      chunk.isUsed = true;
      chunk.unreadItems = 0;
      for (let at = begin; at < end; at++) {
        const index = read.reverse ? begin + end - 1 - at : at;
        const shard = chunk.shards[index] as Shard;
        if (shard.lastCachedRead !== id) {
          if (--skipsLeft === 0) return false;
          continue;
        }
        const name = chunk.name(index);
        const held = chunk.record(index);
        const isLarge = held.length < chunk.storedBytes(index);
        const record = isLarge ? largeRecord.take(chunk.storedBytes(index)) : held;
        if (isLarge) record.set(held);
        const goesOn = visit(shard, name, record, isLarge);
        check?.add(shard, name, record, goesOn);
        if (!goesOn) return false;
      }
      return true;
    });
    if (gap !== undefined || skipsLeft === 0) {
      this.#noteMiss(read, gap, shards.length, context);
      return false;
    }
    check?.compare(store, shards);
    if (!isDryRun) pool.stats.hits++;
    return true;
  }

  #noteMiss(
    { reverse }: Read,
    gap: Uint8Array | undefined,
    seeks: number,
    context: ReadContext | undefined,
  ): void {
    if (context?.isDryRun === true) return;
    this.#cache.pool.stats.misses++;
    if (gap !== undefined) this.#cache.noteMiss(gap, reverse, seeks);
  }
}

/** Clients read the TTL of a key by scanning its range. */
function hasOneKeyAtMost(read: Read): boolean {
  const { key } = read;
  const to = endOf(read);
  if (compareBytes(key, to) >= 0) return true;
  return to.length === key.length + 1 && to[key.length] === 0 && startsWithBytes(to, key);
}
