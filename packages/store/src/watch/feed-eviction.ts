import type { FullFeeds } from '@flotilla/kv';
import { FEED_GRACE_MS } from '@flotilla/wire';
import type { GroupPolls } from './group-polls.ts';
import type { OpenPoll } from './open-poll.ts';

/** How many unused feeds one search collects. */
const CANDIDATES_MAX = 256;
/** After a search without a result, the next waits for 1 ms per this many feeds. */
const FEEDS_PER_PAUSE_MS = 16;

interface Search {
  /** Revisions of renewals, in descending order. */
  candidates: number[];
  /** The last choice. Its command may not have been applied yet, so the next search starts after it. */
  chosen: number;
  pausedUntilMs: number;
}

/** Chooses the unused feeds that give way to new ones, least recently renewed first. Only a leader knows which have polls. */
export class FeedEviction {
  readonly #now: () => number;
  readonly #logTime: () => number;
  readonly #searches = new WeakMap<FullFeeds['feeds'], Search>();

  constructor(now: () => number, logTime: () => number) {
    this.#now = now;
    this.#logTime = logTime;
  }

  /** Returns the revision of the feed's last renewal, or 0 if all are in use. */
  choose(group: GroupPolls<OpenPoll>, { feeds, loadedAt }: FullFeeds): number {
    const nowMs = this.#now();
    const graceFrom = this.#logTime() - FEED_GRACE_MS;
    const isUnused = (revision: number): boolean => {
      const feed = feeds.get(revision);
      return (
        feed !== undefined &&
        feed.renewedAt <= graceFrom &&
        group.isUnused(feed.filter.name, feed.owner, nowMs)
      );
    };
    const search = this.#searches.get(feeds) ?? { candidates: [], chosen: 0, pausedUntilMs: 0 };
    this.#searches.set(feeds, search);
    if (loadedAt > graceFrom || nowMs < search.pausedUntilMs) return 0;
    const { candidates } = search;
    while (candidates.length > 0 && !isUnused(candidates.at(-1) as number)) candidates.pop();
    if (candidates.length === 0) search.candidates = collect(feeds, search.chosen, isUnused);
    if (search.candidates.length === 0) search.candidates = collect(feeds, 0, isUnused);
    search.chosen = search.candidates.pop() ?? 0;
    if (search.chosen === 0) search.pausedUntilMs = nowMs + feeds.size / FEEDS_PER_PAUSE_MS;
    return search.chosen;
  }
}

function collect(
  feeds: FullFeeds['feeds'],
  after: number,
  isUnused: (revision: number) => boolean,
): number[] {
  const found: number[] = [];
  for (const { renewedRevision: revision } of feeds) {
    if (revision > after && isUnused(revision) && found.push(revision) === CANDIDATES_MAX) break;
  }
  return found.reverse();
}
