import { EMPTY_BYTES, must } from '@flotilla/base';
import { decodeFilter, encodeFilter, FilterKind, type WatchFilter, watchLimits } from '@flotilla/wire';
import { SystemItemType } from '../system/system-format.ts';
import { Feed } from './feed.ts';
import { FilterIndex } from './filter-index.ts';
import { History } from './history.ts';
import type { WatchedShard } from './watched-shard.ts';

/** A full history is trimmed this far below its limit, so that one update of the floors covers many events. */
const TRIM_SLACK_BYTES = 16_384;
/** Expiry times are rounded up to this, so that steady writes do not cause a time entry every second. */
const EXPIRY_STEP_MS = 60_000;

/** What the current log entry did to the feeds of a group. */
export interface FeedActivity {
  /** The names of the feeds whose readers have something to learn. */
  readonly changed: Set<string>;
  /** The shards whose history exceeds its limit. */
  readonly oversized: Set<ShardFeeds>;
  events: number;
}

/** The feeds and events of one serving shard. */
export class ShardFeeds {
  readonly history: History;
  readonly #shard: WatchedShard;
  readonly #activity: FeedActivity;
  readonly #index = new FilterIndex<Feed>();
  /** The feeds of each kind, least recently renewed first. */
  readonly #byKind = { [FilterKind.key]: new Set<Feed>(), [FilterKind.prefix]: new Set<Feed>() };

  /** Loads the stored feeds. */
  constructor(shard: WatchedShard, activity: FeedActivity) {
    this.#shard = shard;
    this.history = new History(shard);
    this.#activity = activity;
    const feeds: Feed[] = [];
    shard.scan(SystemItemType.feed, EMPTY_BYTES, (id, payload) => {
      const feed = new Feed(must(decodeFilter(id), 'the filter of a stored feed'), this.history.lastRevision);
      feed.decode(payload);
      this.#index.add(feed);
      feeds.push(feed);
      return true;
    });
    feeds.sort((left, right) => left.renewedRevision - right.renewedRevision);
    for (const feed of feeds) this.#byKind[feed.kind].add(feed);
  }

  get count(): number {
    return this.#byKind[FilterKind.key].size + this.#byKind[FilterKind.prefix].size;
  }

  get isEmpty(): boolean {
    return this.count === 0 && this.history.bytes === 0;
  }

  /** The log time from which `expire` has work. */
  get dueAt(): number {
    if (this.count === 0 || this.history.bytes > watchLimits.historyBytes) return 0;
    let dueAt = (this.history.oldestTime ?? Number.POSITIVE_INFINITY) + watchLimits.eventLife;
    for (const [oldest] of Object.values(this.#byKind)) {
      if (oldest !== undefined) dueAt = Math.min(dueAt, oldest.renewedAt + watchLimits.feedLife);
    }
    return Math.ceil(dueAt / EXPIRY_STEP_MS) * EXPIRY_STEP_MS;
  }

  get(filter: WatchFilter): Feed | undefined {
    return this.#index.get(filter);
  }

  matching(key: Uint8Array): readonly Feed[] | undefined {
    return this.#index.matching(key);
  }

  /** Adds a feed, which the caller must then renew. Returns undefined if the shard has too many that are in use. */
  add(filter: WatchFilter, now: number): Feed | undefined {
    const feeds = this.#byKind[filter.kind];
    if (feeds.size >= (filter.kind === FilterKind.key ? watchLimits.keyFeeds : watchLimits.prefixFeeds)) {
      const [oldest] = feeds;
      if (oldest === undefined || now < oldest.renewedAt + watchLimits.feedIdle) return undefined;
      this.#remove(oldest);
    }
    const feed = new Feed(filter, 0);
    feed.floor = this.#shard.revision();
    this.#index.add(feed);
    return feed;
  }

  renew(feed: Feed, now: number): void {
    feed.renewedAt = now;
    feed.renewedRevision = this.#shard.revision() + 1;
    const feeds = this.#byKind[feed.kind];
    feeds.delete(feed);
    feeds.add(feed);
    this.#save(feed);
  }

  /**
   * Returns the revision for the next event: the current one, unless an event has it. A position could not tell two
   * events of one revision apart.
   */
  takeRevision(): number {
    if (this.#shard.revision() === this.history.lastRevision) this.#shard.advanceRevision();
    return this.#shard.revision();
  }

  /** Records a change of a key that matches `feeds`. A `createVersion` of 0 means that it was deleted. */
  emit(feeds: readonly Feed[], now: number, createVersion: number, key: Uint8Array, value: Uint8Array): void {
    const revision = this.takeRevision();
    this.history.append(now, createVersion, key, value);
    const activity = this.#activity;
    activity.events++;
    if (this.history.bytes > watchLimits.historyBytes) activity.oversized.add(this);
    for (const feed of feeds) {
      feed.noteEvent(revision);
      activity.changed.add(feed.name);
    }
  }

  /** Tells the readers of all feeds to look again. */
  markAllChanged(): void {
    for (const feeds of Object.values(this.#byKind)) {
      for (const feed of feeds) this.#activity.changed.add(feed.name);
    }
  }

  /** Removes up to `itemsMax` feeds and events that are too old or too many. Returns their number. */
  expire(now: number, itemsMax: number): number {
    let count = 0;
    for (const feeds of Object.values(this.#byKind)) {
      for (const feed of feeds) {
        if (count === itemsMax || now < feed.renewedAt + watchLimits.feedLife) break;
        this.#remove(feed);
        count++;
      }
    }
    return count + this.trim(now - watchLimits.eventLife, itemsMax - count);
  }

  /**
   * Removes up to `itemsMax` events that exceed the size limit or are not newer than `time`, and returns their number.
   * Only the feeds that match a removed event lose history.
   */
  trim(time: number, itemsMax: number): number {
    const isOversized = this.history.bytes > watchLimits.historyBytes;
    const limit = isOversized ? watchLimits.historyBytes - TRIM_SLACK_BYTES : watchLimits.historyBytes;
    const bytesMax = this.count === 0 ? 0 : limit;
    const raised = new Set<Feed>();
    let count = 0;
    this.history.trim((event, bytes) => {
      if (count === itemsMax || (event.time > time && bytes <= bytesMax)) return false;
      count++;
      for (const feed of this.matching(event.key) ?? []) {
        if (feed.floor >= event.revision) continue;
        feed.floor = event.revision;
        raised.add(feed);
      }
      return true;
    });
    for (const feed of raised) this.#save(feed);
    return count;
  }

  #save(feed: Feed): void {
    this.#shard.advanceRevision();
    this.#shard.put(SystemItemType.feed, encodeFilter(feed), feed.encode());
  }

  #remove(feed: Feed): void {
    this.#shard.advanceRevision();
    this.#shard.delete(SystemItemType.feed, encodeFilter(feed));
    this.#index.delete(feed);
    this.#byKind[feed.kind].delete(feed);
    this.#activity.changed.add(feed.name);
  }
}
