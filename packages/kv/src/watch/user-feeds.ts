import { FilterKind } from '@flotilla/wire';
import type { Feed } from './feed.ts';
import type { History } from './history.ts';
import { RenewalOrder } from './renewal-order.ts';

/** The feeds and the history of one user in one shard. */
export class UserFeeds {
  readonly history: History;
  readonly #keys = new RenewalOrder<Feed>();
  readonly #prefixes = new RenewalOrder<Feed>();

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
    return Math.min(
      this.#keys.oldest?.renewedAt ?? Number.POSITIVE_INFINITY,
      this.#prefixes.oldest?.renewedAt ?? Number.POSITIVE_INFINITY,
    );
  }

  ofKind(kind: FilterKind): RenewalOrder<Feed> {
    return kind === FilterKind.key ? this.#keys : this.#prefixes;
  }

  /** Returns the key feeds and then the prefix feeds. */
  byKind(): readonly RenewalOrder<Feed>[] {
    return [this.#keys, this.#prefixes];
  }
}
