import type { PageRecord } from '@flotilla/wire';
import type { KeySpan } from '@flotilla/wire/internal/extent';
import type { ScanStamp } from '@flotilla/wire/internal/scan-stamps';
import type { ShardId } from '../routing/routes.ts';
import type { ShardSet } from '../routing/shard-sets.ts';
import type { ReadCore } from './read-core.ts';

/** What a scan reports of its pages, so that its caller can validate them. */

/** All the records that a set of shards had in a range. */
export interface AnsweredPage extends KeySpan {
  readonly set: ShardSet;
  /** That of the first shard. */
  readonly epoch: number;
  readonly records: readonly PageRecord[];
  readonly stamp: ScanStamp | undefined;
  /** The page has ended at the limit on expired records, before it found another. */
  readonly isGap: boolean;
  /** See `ReadOperation.state`. */
  readonly state: object | undefined;
}

/** Collects the pages of a scan that may turn out to be short. Meanwhile, groups merge their shards whenever they can. */
export interface PageLog {
  readonly pages: AnsweredPage[];
  /** The cursor sets it if it expects several replies. */
  wantsStamps: boolean;
  /** A group has declined to merge, as it does for a lock. Further pages get no stamps. */
  wasDeclined: boolean;
}

/** All the records that one shard had in a range at one instant. */
export interface ScannedPage extends ShardId {
  readonly from: Uint8Array;
  readonly to: Uint8Array | undefined;
  readonly records: readonly PageRecord[];
  /** The shard has no keys outside this span. */
  readonly bounds?: KeySpan;
  /** Set if the records are part of a merged page. */
  readonly merged?: MergedOrigin | undefined;
}

/** The shards and the stamp of a merged page. */
export interface MergedOrigin {
  readonly set: ShardSet;
  readonly stamp: ScanStamp;
}

/** Whether the routes no longer map the keys of a set to its shards. */
export function hasSplit({ routes }: ReadCore, set: ShardSet): boolean {
  return [set, ...set.others].some((id) => routes.hasSplit(id));
}

/** Divides a page by shard. The shards of a merged page must not have split. */
export function pagesByShard(
  { routes, ports }: ReadCore,
  { set, from, to, records, stamp }: AnsweredPage,
): ScannedPage[] {
  const merged = stamp && { set, stamp };
  const byShard = Map.groupBy(records, (record) =>
    set.others.length === 0 ? set.shard : routes.shards(ports.hasher, record.key)[0]?.shard,
  );
  return [set, ...set.others].map(({ shard, depth }) => {
    const bounds = routes.map.extent(shard, depth);
    return { shard, depth, from, to, records: byShard.get(shard) ?? [], bounds, merged };
  });
}
