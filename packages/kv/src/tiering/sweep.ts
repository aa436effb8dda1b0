import { EMPTY_BYTES } from '@flotilla/base';
import { objectDeadline } from '@flotilla/wire';
import type { ReadonlyShardMap } from '@flotilla/wire/internal/shard-map';
import type { ReferenceSlice } from './tier-reader.ts';

/**
 * The progress of a collection through the references of all shards. Any replica may answer a slice, however far it lags. The
 * caller keeps the set of objects that the accepted slices refer to.
 */
export interface Sweep {
  /** The depth of the current shard and the shard count, which come from one config. */
  readonly depth: number;
  readonly shardCount: number;
  /** The next slice. The sweep is complete when `shard` equals `shardCount`. */
  readonly shard: number;
  readonly cursor: Uint8Array;
  /** The revision of the shard's last slice. */
  readonly revision: number;
  /** The lowest log time of all slices. */
  readonly time: number;
}

export function beginSweep(depth: number, shardCount: number): Sweep {
  return { depth, shardCount, shard: 0, cursor: EMPTY_BYTES, revision: 0, time: Number.MAX_SAFE_INTEGER };
}

/**
 * Continues a sweep under the latest map, which must be done before each slice. A split leaves the lower half's items at their
 * positions, and gives the others to a number that the sweep has yet to reach (docs/internals/sharding.md).
 */
export function followSplits(sweep: Sweep, map: ReadonlyShardMap): Sweep {
  return { ...sweep, depth: map.depthOf(sweep.shard), shardCount: map.count };
}

/** Accepts the next slice. After `repeat` ask for it again later. After `restart` the sweep needs a map that shows the shard's split. */
export function advanceSweep(
  sweep: Sweep,
  slice: Omit<ReferenceSlice, 'references'>,
): Sweep | 'repeat' | 'restart' {
  if (slice.depth > sweep.depth) return 'restart';
  if (slice.depth < sweep.depth || slice.revision < sweep.revision || !slice.isConclusive) return 'repeat';
  const time = Math.min(sweep.time, slice.time);
  return slice.next === undefined
    ? { ...sweep, shard: sweep.shard + 1, cursor: EMPTY_BYTES, revision: 0, time }
    : { ...sweep, cursor: slice.next, revision: slice.revision, time };
}

/** Whether no shard will ever refer to an object again, given that no accepted slice did. */
export function isCollectable(sweep: Sweep, object: string): boolean {
  return sweep.shard === sweep.shardCount && objectDeadline(object) <= sweep.time;
}
