import { must, Writer } from '@flotilla/base';
import { beginEntry, EntryBody, features } from '@flotilla/wire';
import { type Merge, mergeBody } from '@flotilla/wire/internal/merge';
import type { ShardLayout } from '@flotilla/wire/internal/shard-map';
import type { Purge } from '../moves/purge.ts';
import { type Shard, ShardState } from '../shards/shard.ts';
import { isKnown } from '../shards/shard-status.ts';
import type { ShardTable } from '../shards/shard-table.ts';
import { dropSplitPoints } from '../split/split-points.ts';
import type { SystemItems } from '../system/system-items.ts';
import { writeStandbyMarker } from './marker.ts';

/** A group's part of a merge (docs/internals/standby.md#merging-emptied-shards). The shards are empty, so no data passes between groups. */

export interface MergeTarget {
  readonly shards: ShardTable;
  readonly items: SystemItems;
  readonly purge: Purge;
}

export function mergeEntry(merge: Merge, layout: ShardLayout): Uint8Array {
  const out = new Writer(64);
  beginEntry(out, EntryBody.merge, 0, layout === 'range' ? features.resync : features.shardCountChange);
  mergeBody.write(out, merge);
  return out.finish();
}

/** The entry may be delayed or repeated. It has no effect on a copy that this merge, or a later move or split, has reached. */
export function applyMerge({ shards, items, purge }: MergeTarget, index: number, merge: Merge): void {
  const older = shardsBefore(shards, merge);
  if (older.some((shard) => isServing(shard) && !isEmptied(shard))) return;
  for (const shard of older) {
    purge.dropAfter(shard, index, () => {
      shard.raiseFence(merge.id);
      if (shard.number >= merge.shardCount) shard.retire();
      else if (isServing(shard)) widen(items, shard, merge);
    });
  }
}

/** The shards that neither this merge nor a later move or split has reached. */
export function shardsBefore(shards: ShardTable, { id }: Merge): Shard[] {
  // A step without an effect leaves a shard only in memory, so a restarted replica lacks it.
  return shards.known.filter((shard) => isKnown(shard) && Math.max(shard.fence, shard.moveId) < id);
}

export function isServing({ state }: Shard): boolean {
  return state === ShardState.serving;
}

function isEmptied({ standby, recordCount }: Shard): boolean {
  return standby?.resync !== undefined && standby.replays === 0 && recordCount === 0;
}

function widen(items: SystemItems, shard: Shard, merge: Merge): void {
  const marker = must(shard.standby, 'an emptied shard has a marker');
  const resync = must(marker.resync, 'an emptied shard names its resync');
  shard.epoch = merge.epoch;
  shard.revision = Math.max(shard.revision, merge.revisionFloor);
  shard.timeFloor = Math.max(shard.timeFloor, merge.timeFloor);
  dropSplitPoints(items, shard, merge.shardCount);
  const sessionCutoff = Math.max(resync.sessionCutoff, merge.sessionCutoff);
  writeStandbyMarker(items, shard, { ...marker, resync: { ...resync, sessionCutoff } });
}
