import { EMPTY_BYTES, must } from '@flotilla/base';
import { eventWeight, type FeedStamp, FilterKind, type WatchFilter, watchLimits } from '@flotilla/wire';
import { SystemItemType } from '../system/system-format.ts';
import { decodeFeedId, Feed, UNKNOWN, unboxed } from './feed.ts';
import { FeedIndex } from './feed-index.ts';
import { History, historyOwners, type PreviousValue, type StoredEvent } from './history.ts';
import type { RenewalOrder } from './renewal-order.ts';
import { UserFeeds } from './user-feeds.ts';
import type { WatchContext } from './watch-context.ts';
import type { WatchedShard } from './watched-shard.ts';

/** At format 2, a full history is trimmed this far below its limit, so that one update of the floors covers many events. */
const TRIM_SLACK_BYTES = 16_384;
/** Expiry times are rounded up to at most this, so that steady writes do not cause a time entry every second. */
const EXPIRY_STEP_MS = 60_000;
/** `Feed.eventsUntil` is raised this far beyond an event, so that a busy feed is not stored again for each. */
const EVENTS_AHEAD = 64;
/** Once a shard has this many times the feeds that one user may have, each user keeps only a part of the limit. */
const CROWDED_FACTOR = 2;
const CROWDED_SHARE = 1 / 16;

/** The feeds of which one must give way to a new one. */
export interface FullFeeds {
  readonly feeds: Omit<RenewalOrder<Feed>, 'add' | 'delete'>;
  /** The log time at which the shard's feeds were loaded. Its polls arrive only after that. */
  readonly loadedAt: number;
}

/** The feeds and events of one serving shard. */
export class ShardFeeds {
  readonly #shard: WatchedShard;
  readonly #context: WatchContext;
  readonly #loadedAt: number;
  readonly #index = new FeedIndex();
  /** In ascending order of their owners. */
  #users = new Map<number, UserFeeds>();
  /** No event is newer than this. */
  #lastRevision = 0;

  /** Loads the stored feeds, and adds them to the context until {@link unload} is called. */
  constructor(shard: WatchedShard, context: WatchContext, now: number) {
    this.#shard = shard;
    this.#context = context;
    this.#loadedAt = now;
    const stored: (readonly [id: Uint8Array, payload: Uint8Array])[] = [];
    shard.scan(
      SystemItemType.feed,
      EMPTY_BYTES,
      (id, payload) => stored.push([new Uint8Array(id), new Uint8Array(payload)]) > 0,
    );
    for (const owner of [0, ...historyOwners(shard)]) this.#user(owner);
    const feeds = stored.map(([id, payload]) => {
      const { owner, filter } = decodeFeedId(id);
      const feed = this.#create(owner, filter);
      feed.decode(payload);
      return feed;
    });
    feeds.sort((left, right) => left.renewedRevision - right.renewedRevision);
    for (const feed of feeds) this.#orderOf(feed).add(feed);
    for (const [owner, user] of this.#users) if (user.isEmpty) this.#users.delete(owner);
  }

  get count(): number {
    let count = 0;
    for (const user of this.#users.values()) count += user.count;
    return count;
  }

  get isEmpty(): boolean {
    return this.#users.size === 0;
  }

  /** In ascending order of their owners. */
  get histories(): readonly History[] {
    return Array.from(this.#users.values(), ({ history }) => history);
  }

  /** The log time from which a time entry has work. */
  get dueAt(): number {
    const { policy, eventLife, feedLife, isOverBudget } = this.#context;
    let dueAt = Number.POSITIVE_INFINITY;
    for (const { count, history, oldestRenewal } of this.#users.values()) {
      const isFull = policy === undefined ? history.bytes > watchLimits.historyBytes : isOverBudget;
      if (count === 0 || isFull) return 0;
      dueAt = Math.min(dueAt, oldestRenewal + feedLife, (history.oldestTime ?? dueAt) + eventLife);
    }
    const step = Math.min(EXPIRY_STEP_MS, Math.ceil((eventLife + 1) / 8));
    return Math.ceil(dueAt / step) * step;
  }

  unload(): void {
    for (const feed of this.#feeds()) this.#context.filters.release(feed.filter);
    for (const { bytes } of this.histories) this.#context.historyBytes -= bytes;
  }

  /** Returns the feeds of all users for a filter. */
  all(filter: WatchFilter): readonly Feed[] {
    return this.#index.all(filter);
  }

  /**
   * Returns a user's feed for a filter. A user without a feed of its own shares one that has no owner, so that
   * cursors from before its first watch stay valid.
   */
  get(filter: WatchFilter, owner: number): Feed | undefined {
    return this.all(filter).findLast((feed) => feed.owner === owner || feed.owner === 0);
  }

  matching(key: Uint8Array): readonly Feed[] | undefined {
    return this.#context.filters.mayMatch(key) ? this.#index.matching(key) : undefined;
  }

  /** Returns the user's feeds of a kind if there is no room for another. */
  full(kind: FilterKind, owner: number): FullFeeds | undefined {
    const feeds = this.#users.get(owner)?.ofKind(kind);
    if (feeds === undefined || feeds.size === 0) return undefined;
    const limits = this.#context.policy ?? watchLimits;
    const limit = kind === FilterKind.key ? limits.keyFeeds : limits.prefixFeeds;
    let total = 0;
    for (const user of this.#users.values()) total += user.ofKind(kind).size;
    const share = total >= CROWDED_FACTOR * limit ? CROWDED_SHARE : 1;
    return feeds.size >= share * limit ? { feeds, loadedAt: this.#loadedAt } : undefined;
  }

  /** Adds a feed, which the caller must then renew. Returns undefined if the user has too many that are in use. */
  add(filter: WatchFilter, { owner, victim }: FeedStamp, now: number): Feed | undefined {
    if (this.full(filter.kind, owner) !== undefined) {
      const unused = this.#unused(this.#user(owner).ofKind(filter.kind), victim, now);
      if (unused === undefined) return undefined;
      this.#remove(unused);
    }
    const feed = this.#create(owner, filter);
    feed.floor = unboxed(this.#shard.revision());
    // A poll that uses another user's feed must pass this floor, because its renewals now go to the new feed.
    this.#context.markChanged(feed, this.#shard.number);
    return feed;
  }

  #unused(feeds: RenewalOrder<Feed>, victim: number, now: number): Feed | undefined {
    // A renewal since the leader chose the victim has changed its revision.
    if (this.#context.policy !== undefined) return feeds.get(victim);
    const { oldest } = feeds;
    return oldest !== undefined && now >= oldest.renewedAt + watchLimits.feedIdle ? oldest : undefined;
  }

  renew(feed: Feed, now: number): void {
    const order = this.#orderOf(feed);
    const isNew = feed.renewedRevision === 0;
    if (!isNew) order.delete(feed);
    feed.renewedAt = now;
    feed.renewedRevision = unboxed(this.#shard.revision() + 1);
    if (feed.eventsUntil === UNKNOWN && this.#context.policy !== undefined)
      feed.eventsUntil = unboxed(this.#shard.revision());
    order.add(feed);
    this.save(feed, isNew);
  }

  /**
   * Takes the revision for an event of these feeds: the current one, unless an event has it. A position could not tell two
   * events of one revision apart. The copies for further users take the revisions before it.
   */
  takeRevision(feeds: readonly Feed[]): void {
    if (this.#shard.revision() === this.#lastRevision) this.#shard.advanceRevision();
    for (let copies = historiesOf(feeds).length; copies > 1; copies--) this.#shard.advanceRevision();
  }

  /** Records a change of a key that matches `feeds`, after {@link takeRevision}. A `createVersion` of 0 means a deletion. */
  emit(
    feeds: readonly Feed[],
    now: number,
    createVersion: number,
    key: Uint8Array,
    value: Uint8Array,
    previous: PreviousValue | undefined,
  ): void {
    const context = this.#context;
    const hasPolicy = context.policy !== undefined;
    const revision = this.#shard.revision();
    let copies = 0;
    for (const history of historiesOf(feeds)) {
      const wantsPrevious =
        previous !== undefined && feeds.some((feed) => feed.history === history && feed.filter.previous);
      const kept = wantsPrevious ? previous : undefined;
      const event = { revision, createVersion, key, value, previous: kept?.previous, stub: kept?.stub };
      const weight = eventWeight(event);
      history.append(now, event, revision - copies);
      context.historyBytes += weight;
      context.addedCost += context.removalCost(weight);
      context.extraWork += copies++ > 0 ? weight : (event.previous?.length ?? 0);
      if (!hasPolicy && history.bytes > watchLimits.historyBytes) context.oversized.add(this);
    }
    this.#lastRevision = revision;
    for (const feed of feeds) {
      feed.noteEvent(revision);
      context.markChanged(feed, this.#shard.number);
      if (!hasPolicy || revision <= feed.eventsUntil) continue;
      feed.eventsUntil = unboxed(revision + EVENTS_AHEAD);
      context.unsaved.set(feed, this);
    }
  }

  /** Tells the readers of all feeds to look again. */
  markAllChanged(): void {
    for (const feed of this.#feeds()) this.#context.markChanged(feed, this.#shard.number);
  }

  /** Removes feeds and events that are too old, for a cost of about `itemsMax`. Returns the cost. */
  expire(now: number, itemsMax: number): number {
    const { feedLife, eventLife } = this.#context;
    let count = 0;
    for (const feeds of [...this.#users.values()].flatMap((user) => user.byKind())) {
      for (let feed = feeds.oldest; feed !== undefined; feed = feeds.oldest) {
        if (count >= itemsMax || now < feed.renewedAt + feedLife) break;
        this.#remove(feed);
        count++;
      }
    }
    return count + this.trim(now - eventLife, itemsMax - count);
  }

  /** Removes the events that are not newer than `time` or that no feed needs, and at format 2 those beyond the size limit. */
  trim(time: number, itemsMax: number): number {
    let cost = 0;
    for (const { history, count } of this.#users.values()) {
      const bytesMax = count === 0 ? 0 : this.#bytesMax(history);
      cost += this.trimWhile(
        history,
        itemsMax - cost,
        (event, bytes) => event.time <= time || bytes > bytesMax,
      );
    }
    return cost;
  }

  #bytesMax({ bytes }: History): number {
    const isOversized = this.#context.policy === undefined && bytes > watchLimits.historyBytes;
    return isOversized ? watchLimits.historyBytes - TRIM_SLACK_BYTES : Number.POSITIVE_INFINITY;
  }

  /**
   * Removes the oldest events of a history, for a cost of about `itemsMax`, and returns the cost. `shouldRemove` also receives
   * the weight that remains. Only the feeds that match a removed event lose history.
   */
  trimWhile(
    history: History,
    itemsMax: number,
    shouldRemove: (event: StoredEvent, bytes: number) => boolean,
  ): number {
    const context = this.#context;
    const raised = new Set<Feed>();
    let cost = 0;
    context.historyBytes -= history.bytes;
    history.trim((event, bytes) => {
      if (cost >= itemsMax || !shouldRemove(event, bytes)) return false;
      cost += context.removalCost(eventWeight(event));
      for (const feed of this.matching(event.key) ?? []) {
        if (feed.history !== history || feed.floor >= event.revision) continue;
        feed.floor = unboxed(event.revision);
        raised.add(feed);
      }
      return true;
    });
    context.historyBytes += history.bytes;
    for (const feed of raised) this.save(feed);
    // A replica that restarts now would not know this user, and `dueAt` must be the same on all.
    if (this.#users.get(history.owner)?.isEmpty === true) this.#users.delete(history.owner);
    return cost;
  }

  save(feed: Feed, isNew = false): void {
    this.#shard.advanceRevision();
    if (isNew) this.#shard.insert(SystemItemType.feed, feed.id, feed.encode());
    else this.#shard.put(SystemItemType.feed, feed.id, feed.encode());
    this.#context.unsaved.delete(feed);
  }

  #create(owner: number, filter: WatchFilter): Feed {
    const feed = new Feed(this.#context.filters.acquire(filter), this.#user(owner).history);
    this.#index.add(feed);
    return feed;
  }

  #remove(feed: Feed): void {
    const context = this.#context;
    this.#shard.advanceRevision();
    this.#shard.delete(SystemItemType.feed, feed.id);
    this.#index.delete(feed);
    this.#orderOf(feed).delete(feed);
    context.markChanged(feed, this.#shard.number);
    context.unsaved.delete(feed);
    context.filters.release(feed.filter);
  }

  #orderOf({ owner, kind }: Feed): RenewalOrder<Feed> {
    return this.#user(owner).ofKind(kind);
  }

  /** Returns a user's feeds, and loads its history if it has none. */
  #user(owner: number): UserFeeds {
    if (!this.#users.has(owner)) {
      const history = new History(this.#shard, owner);
      this.#context.historyBytes += history.bytes;
      this.#lastRevision = Math.max(this.#lastRevision, history.lastRevision);
      this.#users.set(owner, new UserFeeds(history));
      this.#users = new Map([...this.#users].sort(([left], [right]) => left - right));
    }
    return must(this.#users.get(owner), 'the feeds of a user');
  }

  *#feeds(): Generator<Feed> {
    for (const user of this.#users.values()) for (const feeds of user.byKind()) yield* feeds;
  }
}

/** Returns the distinct histories of the feeds. Each user that watches a key has its own copy of the key's events. */
function historiesOf(feeds: readonly Feed[]): readonly History[] {
  const histories = feeds.map(({ history }) => history);
  return histories.length === 1 ? histories : [...new Set(histories)];
}
