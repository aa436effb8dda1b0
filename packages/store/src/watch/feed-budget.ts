import { feedMemory } from '@flotilla/kv';
import type { WatchPolicy } from '@flotilla/wire';
import type { DataReplica } from '../node/data-replicas.ts';
import type { GroupShares } from '../node/group-shares.ts';

/** The use of a share is rounded down to these steps, so that few log entries follow it. */
const STEPS = 32;
/** From this step on, the memory limits the feeds. */
const FIRST_STEP = 24;
/** How far replacements may grow the feeds of a group that has reached its share. */
const EXCESS = 1 / 8;

type FeedLimits = Pick<WatchPolicy, 'keyFeeds' | 'prefixFeeds'>;

/**
 * Returns the feeds that a user may have in a shard, given the step of its group. They would take three times the memory that
 * remains. One user thus stops at three quarters of the share, and leaves room for others.
 */
function feedLimitsAt(step: number, shareBytes: number, shards: number): FeedLimits {
  const bytes =
    step < FIRST_STEP
      ? Number.POSITIVE_INFINITY
      : (3 * shareBytes * (1 - step / STEPS)) / Math.max(1, shards);
  const { feedBytes, filterBytes } = feedMemory;
  return {
    keyFeeds: Math.floor(bytes / (feedBytes + filterBytes)),
    prefixFeeds: Math.floor(bytes / feedBytes),
  };
}

/** Keeps the feeds of a group within its share of memory. The leader enforces it through the watch policy, under which a new feed must replace an unused one. */
export class FeedBudget {
  readonly #shares: GroupShares;
  /** The lowest use of each group since it reached its share. */
  readonly #lowest = new WeakMap<DataReplica, number>();

  constructor(shares: GroupShares) {
    this.#shares = shares;
  }

  /** The part of its share that a group uses. The limits change only with it, with the share or with the shards. */
  stepOf(replica: DataReplica): number {
    const step = Math.floor((STEPS * replica.machine.polls.feedBytes) / this.#shareOf(replica));
    return step < FIRST_STEP ? 0 : Math.min(step, STEPS);
  }

  limitsOf(replica: DataReplica): FeedLimits {
    return feedLimitsAt(this.stepOf(replica), this.#shareOf(replica), replica.machine.polls.shardCount);
  }

  /**
   * Whether a new feed may replace an unused one. It can be larger, so replacements need a limit too. A group that has
   * inherited more than its share must still replace feeds, because they expire only after an hour or more.
   */
  mayReplace(replica: DataReplica): boolean {
    const bytes = replica.machine.polls.feedBytes;
    const shareBytes = this.#shareOf(replica);
    if (bytes < shareBytes) this.#lowest.delete(replica);
    else this.#lowest.set(replica, Math.min(bytes, this.#lowest.get(replica) ?? bytes));
    return bytes <= (this.#lowest.get(replica) ?? bytes) + EXCESS * shareBytes;
  }

  #shareOf(replica: DataReplica): number {
    return this.#shares.of(replica).feeds;
  }
}
