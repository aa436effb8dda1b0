import type { GroupRecord } from '../group/group-record.ts';
import type { Shard } from '../shards/shard.ts';
import type { History } from './history.ts';
import type { ShardFeeds } from './shard-feeds.ts';
import type { WatchContext } from './watch-context.ts';

/** A group is trimmed up to this far below its limit, so that one update of the floors covers many events. */
const SLACK_BYTES_MAX = 65_536;
/** One step removes events only from this oldest part of a user's time span, so that a quiet shard keeps its recent ones. */
const SPAN_SHARE = 1 / 8;

/** What one user keeps in a group. */
interface Usage {
  bytes: number;
  oldest: {
    readonly shard: Shard;
    readonly feeds: ShardFeeds;
    readonly history: History;
    readonly time: number;
  };
}

/**
 * Removes events while the histories of a group exceed `bytesMax`, for a cost of about `itemsMax`. The user with the most
 * history loses its oldest events, so a user within an equal share loses none, whatever the others watch and write.
 */
export function trimToBudget(
  context: WatchContext,
  group: GroupRecord,
  shards: readonly Shard[],
  bytesMax: number,
  itemsMax: number,
): void {
  const slack = Math.min(SLACK_BYTES_MAX, bytesMax / 16);
  for (let left = itemsMax; left > 0 && context.historyBytes > bytesMax - slack;) {
    const [largest, second] = usages(shards).sort((one, other) => other.bytes - one.bytes);
    if (largest === undefined) return;
    const { shard, feeds, history, time } = largest.oldest;
    const excess = Math.min(context.historyBytes - bytesMax, largest.bytes - (second?.bytes ?? 0)) + slack;
    const keptBytes = history.bytes - Math.max(1, excess);
    const until = time + Math.max(0, group.timeOf(shard) - time) * SPAN_SHARE;
    left -= feeds.trimWhile(history, left, (event, bytes) => bytes > keptBytes && event.time <= until);
  }
}

function usages(shards: readonly Shard[]): Usage[] {
  const byOwner = new Map<number, Usage>();
  for (const shard of shards) {
    const { feeds } = shard;
    if (feeds === undefined) continue;
    for (const history of feeds.histories) {
      const { owner, bytes, oldestTime: time } = history;
      if (time === undefined) continue;
      const usage = byOwner.get(owner) ?? { bytes: 0, oldest: { shard, feeds, history, time } };
      usage.bytes += bytes;
      if (time < usage.oldest.time) usage.oldest = { shard, feeds, history, time };
      byOwner.set(owner, usage);
    }
  }
  return [...byOwner.values()];
}
