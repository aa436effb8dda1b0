import {
  concatBytes,
  equalBytes,
  must,
  putU32,
  putU53,
  Reader,
  startsWithBytes,
  u32At,
} from '@flotilla/base';
import { decodeFilter, encodeFilter, FilterKind, type WatchFilter } from '@flotilla/wire';
import type { PooledFilter } from './filter-pool.ts';
import type { History } from './history.ts';

/** How many event revisions a feed remembers. A reader that is further behind scans the history. */
const RECENT_MAX = 16;
/** No filter starts with this byte. */
const OWNED = 0;
const OWNED_HEAD_BYTES = 5;

/** The `eventsUntil` of a feed that was last stored at format 2. */
export const UNKNOWN = -1;

/**
 * Returns a revision in V8's form for small integers, if it fits. Once a field has held a number in another form, it
 * takes 16 more bytes in every feed.
 */
export function unboxed(revision: number): number {
  return revision < 2 ** 31 ? revision | 0 : revision;
}

/**
 * A filter whose matching changes a shard records in the history of one user. All that user's watches of the filter share it.
 * A store can hold millions of feeds, so each field counts.
 *
 *   id:      [0 u8 · owner u32] · filter
 *   payload: floor u53 · revision of the last renewal u53 · its time u53 · [eventsUntil u53]
 */
export class Feed implements WatchFilter {
  readonly filter: PooledFilter;
  readonly history: History;
  /** The next feed of the shard with the same kind and key. */
  sibling: Feed | undefined = undefined;
  /** The history has every matching change after this revision. */
  floor = 0;
  /** 0 until the feed is stored. */
  renewedRevision = 0;
  renewedAt = 0;
  /** No matching event is newer than this. After a restart or a move, readers of an idle feed need not scan the history. */
  eventsUntil: number = UNKNOWN;
  /** The revisions of all matching events after `#recentAfter`, in ascending order. Not replicated. */
  #recent: number[] | undefined = undefined;
  #recentAfter = 0;

  constructor(filter: PooledFilter, history: History) {
    this.filter = filter;
    this.history = history;
  }

  get kind(): FilterKind {
    return this.filter.kind;
  }

  get key(): Uint8Array {
    return this.filter.key;
  }

  get owner(): number {
    return this.history.owner;
  }

  get id(): Uint8Array {
    if (this.owner === 0) return encodeFilter(this.filter);
    const head = new Uint8Array(OWNED_HEAD_BYTES);
    putU32(head, 1, this.owner);
    return concatBytes(head, encodeFilter(this.filter));
  }

  matches(key: Uint8Array): boolean {
    return this.kind === FilterKind.key ? equalBytes(key, this.key) : startsWithBytes(key, this.key);
  }

  noteEvent(revision: number): void {
    this.#recent ??= [];
    if (this.#recent.push(revision) > RECENT_MAX) this.#recentAfter = unboxed(this.#recent.shift() as number);
  }

  /** A lower bound on the revision of the first matching event after `position`; undefined if there is none. */
  nextAfter(position: number): number | undefined {
    return position < this.#recentAfter
      ? position + 1
      : this.#recent?.find((revision) => revision > position);
  }

  encode(): Uint8Array {
    const payload = new Uint8Array(this.eventsUntil === UNKNOWN ? 24 : 32);
    putU53(payload, 0, this.floor);
    putU53(payload, 8, this.renewedRevision);
    putU53(payload, 16, this.renewedAt);
    if (this.eventsUntil !== UNKNOWN) putU53(payload, 24, this.eventsUntil);
    return payload;
  }

  decode(payload: Uint8Array): void {
    const from = new Reader(payload);
    this.floor = unboxed(from.u53());
    this.renewedRevision = unboxed(from.u53());
    this.renewedAt = from.u53();
    this.#recentAfter = unboxed(this.history.lastRevision);
    if (from.remaining === 0) return;
    this.eventsUntil = unboxed(from.u53());
    this.#recentAfter = unboxed(Math.min(this.#recentAfter, this.eventsUntil));
  }
}

export function decodeFeedId(id: Uint8Array): { readonly owner: number; readonly filter: WatchFilter } {
  const isOwned = id[0] === OWNED;
  const filter = decodeFilter(isOwned ? id.subarray(OWNED_HEAD_BYTES) : id);
  return { owner: isOwned ? u32At(id, 1) : 0, filter: must(filter, 'the filter of a stored feed') };
}
