import type { StoreId } from '@flotilla/base';
import { UNSPLIT_SHARDS_MAX, type UnsplitShard } from '@flotilla/wire/internal/unsplit-shards';
import type { StoreReport } from './report.ts';

/** The shards that their leaders cannot split, in ascending order. */
export function unsplitShards(reports: ReadonlyMap<StoreId, StoreReport>): UnsplitShard[] {
  const all = [...reports.values()].flatMap(({ unsplit = [] }) => unsplit);
  // A former leader may still report a shard.
  return [...new Map(all.map((each) => [each.shard, each])).values()]
    .sort((left, right) => left.shard - right.shard)
    .slice(0, UNSPLIT_SHARDS_MAX);
}
