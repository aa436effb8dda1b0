import { must } from '@flotilla/base';
import type { RangeHistory } from '@flotilla/kv/internal/offline-ranges';
import { type ClusterConfig, limits, type ShardRecord } from '@flotilla/wire';
import {
  type Extent,
  nextRule,
  type SplitRule,
  sameRule,
  splitObstacle,
} from '@flotilla/wire/internal/extent';
import { describeMap, ShardMap, type ShardOrigin, shardMapOf } from '@flotilla/wire/internal/shard-map';
import { contains, overlaps, ruleToSeparate } from './extents.ts';

/** What a copy records about its shard number. */
export interface NumberedHistory extends RangeHistory {
  readonly shard: number;
}

/** What the `splits` item of a shard holds according to a config of the range layout. */
export function historyIn(config: ClusterConfig, shard: number): RangeHistory {
  const divisions = (config.origins ?? []).flatMap(({ parent, rule }, at) =>
    parent === shard ? { rule, upper: at + 1 } : [],
  );
  return { firstExtent: shardMapOf(config).extent(shard, 0), divisions };
}

/** The ranges of a surviving config, extended by the splits that the surviving copies show. */
export class RecoveredMap {
  readonly origins: ShardOrigin[];
  readonly shards: ShardRecord[];
  readonly #map: ShardMap;

  constructor(config: ClusterConfig) {
    this.origins = [...must(config.origins, 'the origins of ranges')];
    this.shards = [...config.shards];
    this.#map = new ShardMap(describeMap(config));
  }

  /** Whether a copy is that of a shard of this map, now or before some of its splits. */
  agreesWith({ shard, firstExtent, divisions }: NumberedHistory): boolean {
    if (shard >= this.shards.length) return false;
    const first = this.#map.extent(shard, 0);
    return (
      contains(first, firstExtent) &&
      contains(firstExtent, first) &&
      divisions.every(
        ({ rule, upper }, depth) =>
          this.#map.children({ shard, depth })?.[1].shard === upper &&
          sameRule(rule, must(this.origins[upper - 1], 'the origin of a half').rule),
      )
    );
  }

  isLatest(history: NumberedHistory): boolean {
    return history.divisions.length === this.#map.depthOf(history.shard) && this.agreesWith(history);
  }

  /** Adds the splits that the copies record, in their original order, up to the first number whose origin is lost. */
  addRecordedSplits(histories: readonly NumberedHistory[]): void {
    const recorded = histories
      .flatMap((history) => history.divisions.map((division, depth) => ({ ...division, history, depth })))
      .sort((left, right) => left.upper - right.upper);
    for (const { rule, upper, history, depth } of recorded) {
      const before = { ...history, divisions: history.divisions.slice(0, depth) };
      if (upper === this.shards.length && this.isLatest(before)) this.#split(history.shard, rule);
    }
  }

  overlapping(extent: Extent): number[] {
    return this.#map
      .covering(extent)
      .flatMap(({ shard }) => (overlaps(this.#map.extent(shard), extent) ? shard : []));
  }

  extent(shard: number): Extent {
    return this.#map.extent(shard);
  }

  /**
   * Splits an overlapping shard until one part has just its keys of `wanted`, and returns that part. It keeps other keys if
   * no split can separate them, which happens if `wanted` results from a split that was never committed.
   */
  separate(shard: number, wanted: Extent): number {
    const [extent, depth] = [this.#map.extent(shard), this.#map.depthOf(shard)];
    const needed = ruleToSeparate(extent, wanted);
    const rule = needed && nextRule(extent, depth, needed);
    const upper = this.shards.length;
    if (rule === undefined || upper === limits.shardCountMax) return shard;
    if (splitObstacle(extent, depth, rule) !== undefined) return shard;
    this.#split(shard, rule);
    return this.separate(overlaps(this.#map.extent(shard), wanted) ? shard : upper, wanted);
  }

  #split(shard: number, rule: SplitRule): void {
    const parent = must(this.shards[shard], 'a shard of the map has a record');
    const half = { ...parent, epoch: parent.epoch + 1 };
    this.#map.split({ shard, depth: this.#map.depthOf(shard) }, { rule, upper: this.shards.length });
    this.origins.push({ parent: shard, rule });
    this.shards[shard] = half;
    this.shards.push(half);
  }
}
