import { compareBytes, keyAfter, must, Scratch, startsWithBytes } from '@flotilla/base';
import type { StateView } from '@flotilla/ports';
import type { Read } from '@flotilla/wire';
import type { ReadContext } from '../commands/shard-reads.ts';
import { recordValueBytes } from '../records/record-format.ts';
import type { Shard } from '../shards/shard.ts';
import { CacheCheck } from './cache-check.ts';
import type { MergedPage } from './merged-page.ts';
import type { RangeCache } from './range-cache.ts';
import { endOf } from './scan-bounds.ts';
import type { ShardSelection } from './shard-selection.ts';

/** A read skips the items of the shards that it does not name. Beyond this many for each that it names, seeks are cheaper. */
const SKIPS_PER_SHARD = 2_048;
const SKIPS_MAX = 65_536;
/** The work of visiting a record and of skipping one, in bytes. */
const VISIT_BYTES = 256;
const SKIP_BYTES = 4;

/** As for a lazy scan of the store, a large record has the right length, but only its head is valid. */
type Visitor = (shard: Shard, name: Uint8Array, record: Uint8Array, isLarge: boolean) => boolean;

const largeRecord = new Scratch();
/** An array of more than 64 bytes for each key would cost more than the rest of its visit. */
const visitedKey = new Scratch();

/** Answers scans and counts from the range cache of a group. */
export class CachedReads {
  readonly #cache: RangeCache;
  #lastRead = 0;
  /** The shards that have the mark `#lastRead`. No list is used again after an entry has been applied. */
  #selected: readonly Shard[] | undefined;

  constructor(cache: RangeCache) {
    this.#cache = cache;
  }

  /**
   * Adds the records to a page of a non-empty range, and returns whether there are more. Returns undefined if they are not all
   * cached; the caller must then discard the page.
   */
  merge(
    page: MergedPage,
    { shards, locked }: ShardSelection,
    context: ReadContext | undefined,
  ): boolean | undefined {
    let more = false;
    const isCached = this.#visit(page.store, page.read, shards, context, (shard, name, record, isLarge) => {
      more = page.hasExpired(shard, record)
        ? !page.skip(shard, name, record)
        : !page.add(shard, name, record, isLarge ? recordValueBytes(record) : 0);
      return !more;
    });
    if (!isCached) return undefined;
    for (const shard of locked) page.noteLocks(shard);
    return more;
  }

  /** Returns a view for the one scan of the store that a read of one shard makes. It continues in `store` where the cache ends. */
  viewFor(store: StateView, read: Read, shard: Shard, context: ReadContext | undefined): StateView {
    if (hasOneKeyAtMost(read)) return store;
    return {
      get: (key) => store.get(key),
      scan: (from, to, visit, options) => {
        let last: Uint8Array | undefined;
        const isCached = this.#visit(store, read, [shard], context, (_shard, name, record, isLarge) => {
          const key = visitedKey.take(shard.recordHead.length + name.length);
          key.set(shard.recordHead);
          key.set(name, shard.recordHead.length);
          last = key;
          return visit(key, record, isLarge ? () => must(store.get(key), 'a cached record') : undefined);
        });
        if (isCached) return;
        if (read.reverse) store.scan(from, last?.slice() ?? to, visit, options);
        else store.scan(last === undefined ? from : keyAfter(last), to, visit, options);
      },
    };
  }

  /** Marks the shards of a read. Returns false if it names one twice. */
  #select(shards: readonly Shard[]): boolean {
    if (shards === this.#selected) return true;
    this.#selected = undefined;
    const id = ++this.#lastRead;
    for (const shard of shards) {
      if (shard.ranges === undefined) this.#cache.reset();
      if (shard.lastCachedRead === id) return false;
      shard.lastCachedRead = id;
    }
    this.#selected = shards;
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
    const budget = context?.cacheBudget ?? { bytes: Number.POSITIVE_INFINITY };
    if (budget.bytes <= 0 || !this.#select(shards)) return false;
    const { pool } = this.#cache;
    const id = this.#lastRead;
    const isDryRun = context?.isDryRun === true;
    const check = pool.verifies && !isDryRun ? new CacheCheck(read) : undefined;
    let skipsLeft = Math.min(SKIPS_PER_SHARD * shards.length, SKIPS_MAX);
    let isStopped = false;
    const gap = this.#cache.walk(read, (chunk, begin, end) => {
      chunk.isUsed = true;
      chunk.unreadItems = 0;
      budget.bytes -= SKIP_BYTES * (end - begin);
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
        budget.bytes -= VISIT_BYTES + held.length;
        check?.add(shard, name, record);
        isStopped = !visit(shard, name, record, isLarge);
        if (isStopped) return false;
      }
      return true;
    });
    const isCached = gap === undefined && skipsLeft > 0;
    check?.compare(store, shards, isCached && !isStopped);
    if (isDryRun) return isCached;
    pool.stats[isCached ? 'hits' : 'misses']++;
    if (gap !== undefined) this.#cache.noteMiss(read, gap, shards.length);
    return isCached;
  }
}

/** Clients read the TTL of a key by scanning its range. */
function hasOneKeyAtMost(read: Read): boolean {
  const { key } = read;
  const to = endOf(read);
  if (compareBytes(key, to) >= 0) return true;
  return to.length === key.length + 1 && to[key.length] === 0 && startsWithBytes(to, key);
}
