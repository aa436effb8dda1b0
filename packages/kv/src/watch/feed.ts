import { binaryText, equalBytes, Reader, startsWithBytes, Writer } from '@flotilla/base';
import { encodeFilter, FilterKind, type WatchFilter } from '@flotilla/wire';

/** How many event revisions a feed remembers. A reader that is further behind scans the history. */
const RECENT_MAX = 16;

/** Identifies a filter in all shards. */
export function feedName(filter: WatchFilter): string {
  return binaryText(encodeFilter(filter));
}

/**
 * A filter whose matching changes a shard records. All watches with that filter share it.
 *
 *   id: the encoded filter      payload: floor u53 · revision of the last renewal u53 · its time u53
 */
export class Feed implements WatchFilter {
  readonly kind: FilterKind;
  readonly key: Uint8Array;
  readonly name: string;
  /** The history has every matching change after this revision. */
  floor = 0;
  renewedRevision = 0;
  renewedAt = 0;
  /** The revisions of all matching events after `#recentAfter`, in ascending order. Not replicated. */
  readonly #recent: number[] = [];
  #recentAfter: number;

  /** No event so far is newer than `lastRevision`. */
  constructor(filter: WatchFilter, lastRevision: number) {
    this.kind = filter.kind;
    this.key = filter.key;
    this.name = feedName(filter);
    this.#recentAfter = lastRevision;
  }

  matches(key: Uint8Array): boolean {
    return this.kind === FilterKind.key ? equalBytes(key, this.key) : startsWithBytes(key, this.key);
  }

  noteEvent(revision: number): void {
    if (this.#recent.push(revision) > RECENT_MAX) this.#recentAfter = this.#recent.shift() as number;
  }

  /** A lower bound on the revision of the first matching event after `position`; undefined if there is none. */
  nextAfter(position: number): number | undefined {
    return position < this.#recentAfter ? position + 1 : this.#recent.find((revision) => revision > position);
  }

  encode(): Uint8Array {
    const out = new Writer(24);
    out.u53(this.floor);
    out.u53(this.renewedRevision);
    out.u53(this.renewedAt);
    return out.take();
  }

  decode(payload: Uint8Array): void {
    const from = new Reader(payload);
    this.floor = from.u53();
    this.renewedRevision = from.u53();
    this.renewedAt = from.u53();
  }
}
