import { FilterKind } from '@flotilla/wire';
import type { Feed } from './feed.ts';
import type { History } from './history.ts';

/** The feeds and the history of one user in one shard. */
export class UserFeeds {
  readonly history: History;
  readonly #keys = new Map<number, Feed>();
  readonly #prefixes = new Map<number, Feed>();
  /** Cached, because the first entry of a map is slow to find after many deletions. */
  #oldestRenewal: number | undefined;

  constructor(history: History) {
    this.history = history;
  }

  get count(): number {
    return this.#keys.size + this.#prefixes.size;
  }

  get isEmpty(): boolean {
    return this.count === 0 && this.history.bytes === 0;
  }

  /** The log time of the least recent renewal. */
  get oldestRenewal(): number {
    this.#oldestRenewal ??= Math.min(
      ...[this.#keys, this.#prefixes].map(
        (feeds) => feeds.values().next().value?.renewedAt ?? Number.POSITIVE_INFINITY,
      ),
    );
    return this.#oldestRenewal;
  }

  /** The feeds of one kind by the revision of their last renewal, in ascending order. */
  ofKind(kind: FilterKind): ReadonlyMap<number, Feed> {
    return kind === FilterKind.key ? this.#keys : this.#prefixes;
  }

  /** Returns the key feeds and then the prefix feeds, each least recently renewed first. */
  byKind(): readonly ReadonlyMap<number, Feed>[] {
    return [this.#keys, this.#prefixes];
  }

  /** Adds a feed, which must have the latest renewal. */
  add(feed: Feed): void {
    (feed.kind === FilterKind.key ? this.#keys : this.#prefixes).set(feed.renewedRevision, feed);
    this.#oldestRenewal = undefined;
  }

  delete(feed: Feed): void {
    (feed.kind === FilterKind.key ? this.#keys : this.#prefixes).delete(feed.renewedRevision);
    this.#oldestRenewal = undefined;
  }
}
