import type { WatchFilter } from '@flotilla/wire';
import type { Feed } from './feed.ts';
import { FilterIndex } from './filter-index.ts';

/**
 * The feeds of a shard by key or prefix. Those that differ only in their owner or in `previous` form a list. Its order does
 * not depend on when they were added, so it is the same on a replica that has restarted.
 */
export class FeedIndex {
  readonly #firsts = new FilterIndex<Feed>();

  /** Returns the feeds of all owners for a filter, by ascending owner. */
  all(filter: WatchFilter): readonly Feed[] {
    const feeds = withSiblings(this.#firsts.get(filter), []);
    return feeds.filter((feed) => feed.filter.previous === (filter.previous === true));
  }

  /** Returns undefined if no feed matches. */
  matching(key: Uint8Array): readonly Feed[] | undefined {
    const firsts = this.#firsts.matching(key);
    if (firsts === undefined || firsts.every(({ sibling }) => sibling === undefined)) return firsts;
    const feeds: Feed[] = [];
    for (const first of firsts) withSiblings(first, feeds);
    return feeds;
  }

  add(feed: Feed): void {
    if (this.#firsts.get(feed) === undefined) this.#firsts.add(feed);
    else this.#edit(feed, (feeds) => [...feeds, feed].sort(compareSiblings));
  }

  delete(feed: Feed): void {
    this.#edit(feed, (feeds) => feeds.filter((other) => other !== feed));
  }

  #edit(filter: WatchFilter, change: (feeds: readonly Feed[]) => readonly Feed[]): void {
    const first = this.#firsts.get(filter);
    const feeds = change(withSiblings(first, []));
    for (const [at, feed] of feeds.entries()) feed.sibling = feeds[at + 1];
    if (feeds[0] === first) return;
    if (first !== undefined) this.#firsts.delete(first);
    if (feeds[0] !== undefined) this.#firsts.add(feeds[0]);
  }
}

function withSiblings(first: Feed | undefined, into: Feed[]): Feed[] {
  for (let feed = first; feed !== undefined; feed = feed.sibling) into.push(feed);
  return into;
}

function compareSiblings(left: Feed, right: Feed): number {
  return left.owner - right.owner || Number(left.filter.previous) - Number(right.filter.previous);
}
