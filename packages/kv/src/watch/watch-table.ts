import type { Writer } from '@flotilla/base';
import {
  type Command,
  decodeFilter,
  limits,
  Op,
  Status,
  type WatchFilter,
  writeOk,
  writeRefused,
  writeStatus,
} from '@flotilla/wire';
import { type Shard, ShardState } from '../shards/shard.ts';
import type { SystemItems } from '../system/system-items.ts';
import { type FeedActivity, ShardFeeds } from './shard-feeds.ts';
import type { WatchedShard } from './watched-shard.ts';

/**
 * Applies the commands of watches, and maintains `Shard.feeds` for the shards of a group. `ItemWriter` emits the
 * events.
 */
export class WatchTable {
  readonly #items: SystemItems;
  readonly #activity: FeedActivity = { changed: new Set(), oversized: new Set(), events: 0 };

  constructor(items: SystemItems) {
    this.#items = items;
  }

  /** The names of the feeds for which the last entry added an event, or that it removed from a shard or this group. */
  get changed(): ReadonlySet<string> {
    return this.#activity.changed;
  }

  /** Loads the feeds of a serving shard. */
  load(shard: Shard): void {
    const feeds = this.#loadFeeds(shard);
    shard.feeds = feeds.isEmpty ? undefined : feeds;
  }

  /** Called after a move step. A shard that is no longer served emits no events. */
  afterMove(shard: Shard | undefined): void {
    if (shard?.feeds === undefined || shard.state === ShardState.serving) return;
    shard.feeds.markAllChanged();
    shard.feeds = undefined;
  }

  beginEntry(): void {
    if (this.#activity.changed.size > 0) this.#activity.changed.clear();
    this.#activity.events = 0;
  }

  /**
   * Trims the histories that the entry has filled. This takes revisions, so it must not happen between a write and the
   * result that reports its version. Time entries finish what exceeds the limit on the work.
   */
  endEntry(): void {
    const { oversized, events } = this.#activity;
    if (oversized.size === 0) return;
    let left = events + limits.timeEntryItems;
    for (const feeds of oversized) left -= feeds.trim(-1, left);
    oversized.clear();
  }

  /** Applies `openFeed` or `renewFeed`. Either may be repeated, so they need no session. */
  apply(shard: Shard, { op, value }: Command, now: number, out: Writer | undefined): void {
    const filter = decodeFilter(value);
    if (filter === undefined) {
      if (out !== undefined) writeRefused(out, 'an invalid watch filter');
    } else if (op === Op.openFeed) {
      this.#open(shard, filter, now, out);
    } else {
      this.#renew(shard, filter, now, out);
    }
  }

  /** Creates or renews a feed. The result's version is the position of a watch that starts now. */
  #open(shard: Shard, filter: WatchFilter, now: number, out: Writer | undefined): void {
    shard.feeds ??= this.#loadFeeds(shard);
    const feed = shard.feeds.get(filter) ?? shard.feeds.add(filter, now);
    if (feed === undefined) {
      if (out !== undefined) writeStatus(out, Status.tooManyFeeds);
      return;
    }
    shard.feeds.renew(feed, now);
    if (out !== undefined) writeOk(out, shard.revision);
  }

  /** Renews a feed if it exists. The result's version is its floor. */
  #renew({ feeds }: Shard, filter: WatchFilter, now: number, out: Writer | undefined): void {
    const feed = feeds?.get(filter);
    if (feeds === undefined || feed === undefined) {
      if (out !== undefined) writeStatus(out, Status.cursorExpired);
      return;
    }
    feeds.renew(feed, now);
    if (out !== undefined) writeOk(out, feed.floor);
  }

  /** Removes up to `itemsMax` expired feeds and events of a serving shard. Returns their number. */
  expire(shard: Shard, now: number, itemsMax: number): number {
    const { feeds } = shard;
    if (feeds === undefined || feeds.dueAt > now) return 0;
    const count = feeds.expire(now, itemsMax);
    if (feeds.isEmpty) shard.feeds = undefined;
    return count;
  }

  #loadFeeds(shard: Shard): ShardFeeds {
    const items = this.#items;
    const watched: WatchedShard = {
      revision: () => shard.revision,
      advanceRevision: () => shard.advanceRevision(),
      scan: (type, fromId, visit) => items.scan(shard, type, fromId, visit),
      last: (type, visit) => items.last(shard, type, visit),
      put: (type, id, payload) => items.put(shard, type, id, payload),
      delete: (type, id) => items.delete(shard, type, id),
    };
    return new ShardFeeds(watched, this.#activity);
  }
}
