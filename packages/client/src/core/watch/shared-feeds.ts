import { binaryText } from '@flotilla/base';
import type { TimerId } from '@flotilla/ports';
import { encodeFilter, FEED_RENEWAL_MS, Op, type WatchFilter, type WatchPosition } from '@flotilla/wire';
import type { ClientCore } from '../client-core.ts';
import { type FeedCall, FeedQueue } from './feed-queue.ts';
import { Heartbeats } from './heartbeats.ts';
import { LeaderSearches } from './leader-search.ts';
import type { PollerServices } from './poller.ts';
import { type Consumer, Member, type PollerSet, SharedPoller } from './shared-poller.ts';

const RENEW_RETRY_MS = 30_000;
/** Leaves time for retries before a renewal is late. */
const RENEWAL_MS = FEED_RENEWAL_MS - 4 * RENEW_RETRY_MS;

/** What the watches of one client share: the queue of feed commands, searches, heartbeats, and per filter the renewals and polls. */
class SharedFeeds implements PollerServices {
  readonly queue: FeedQueue;
  readonly searches: LeaderSearches;
  readonly heartbeats: Heartbeats = new Heartbeats();
  readonly core: ClientCore;
  readonly #byName = new Map<string, SharedFeed>();

  constructor(core: ClientCore) {
    this.core = core;
    this.queue = new FeedQueue(
      core,
      (filter) => core.closure.current === undefined && this.#byName.get(nameOf(filter))?.isRenewed === true,
    );
    this.searches = new LeaderSearches(core);
  }

  /** Delivers the events after a cursor to a consumer, and keeps their feeds renewed, until `leave` is called. */
  join(
    filter: WatchFilter,
    cursor: string,
    positions: readonly WatchPosition[],
    consumer: Consumer,
  ): Membership {
    const name = nameOf(filter);
    const feed = this.#byName.get(name) ?? new SharedFeed(this, filter);
    this.#byName.set(name, feed);
    const member = new Member(consumer);
    SharedPoller.start(feed, cursor, positions, member);
    const leave = (): void => {
      member.confirmedBeforeMs = member.confirmedAtMs;
      member.shared?.remove(member);
      if (feed.pollers.size > 0) return;
      feed.stop();
      this.#byName.delete(name);
    };
    return { member, leave };
  }
}

function nameOf(filter: WatchFilter): string {
  return binaryText(encodeFilter(filter));
}

const byClient = new WeakMap<ClientCore, SharedFeeds>();

export function sharedFeedsOf(core: ClientCore): Pick<SharedFeeds, 'join' | 'queue'> {
  const feeds = byClient.get(core) ?? new SharedFeeds(core);
  byClient.set(core, feeds);
  return feeds;
}

export interface Membership {
  readonly member: Member;
  readonly leave: () => void;
}

/** The watches of one client on one filter. */
class SharedFeed implements PollerSet {
  readonly services: SharedFeeds;
  readonly filter: WatchFilter;
  readonly pollers = new Set<SharedPoller>();
  readonly unstarted = new Map<string, SharedPoller>();
  /** Whether the last renewal succeeded. A demoted cluster lets a watch resume without one. */
  isRenewed: boolean;
  #renewTimer: TimerId | undefined;
  #renewal: FeedCall | undefined;
  #isMergeDue = false;

  constructor(services: SharedFeeds, filter: WatchFilter) {
    this.services = services;
    this.filter = filter;
    this.isRenewed = services.core.closure.current === undefined;
    this.#scheduleRenewal(false);
  }

  stop(): void {
    if (this.#renewTimer !== undefined) this.services.core.ports.timers.clear(this.#renewTimer);
    this.#renewal?.cancel();
  }

  considerMerge(): void {
    if (this.#isMergeDue || this.pollers.size < 2) return;
    this.#isMergeDue = true;
    this.services.core.ports.timers.soon(() => {
      this.#isMergeDue = false;
      this.#merge();
    });
  }

  /**
   * Merges the pollers that have caught up. Pollers learn of a split at different times. Only
   * those with the same shards can merge.
   */
  #merge(): void {
    const current = [...this.pollers].filter(({ wantsEvents, poller }) => wantsEvents && poller.isCurrent);
    if (current.length < 2) return;
    const depths = new Map(current[0]?.poller.positions.map(({ shard, depth }) => [shard, depth]));
    const alike = current.filter(({ poller }) =>
      poller.positions.every(({ shard, depth }) => depths.get(shard) === depth),
    );
    if (alike.length > 1)
      SharedPoller.regroup(
        this,
        alike.flatMap(({ members }) => members),
      );
  }

  /**
   * Renews after half to all of the interval, so that watches that started together spread out. A failed renewal ends no
   * watch: if a feed is lost, the next poll reports it.
   */
  #scheduleRenewal(isRetry: boolean): void {
    const { core, queue } = this.services;
    const { ports, settings } = core;
    const withinMs = isRetry ? RENEW_RETRY_MS : RENEWAL_MS;
    this.#renewTimer = ports.timers.set(withinMs - ports.random.below(withinMs / 2), () => {
      const request = { op: Op.renewFeed, filter: this.filter, timeoutMs: settings.timeoutMs } as const;
      this.#renewal = queue.add(request, (outcome) => {
        this.isRenewed = !('code' in outcome);
        this.#scheduleRenewal(!this.isRenewed);
      });
    });
  }
}
