import { EMPTY_BYTES, must, Writer } from '@flotilla/base';
import { beginEntry, EntryBody, features, RestorePhase } from '@flotilla/wire';
import type { Division } from '@flotilla/wire/internal/extent';
import { creationBody, type RangeCreation } from '@flotilla/wire/internal/range-creation';
import { ShardMap } from '@flotilla/wire/internal/shard-map';
import type { Purge } from '../moves/purge.ts';
import { type Shard, ShardState } from '../shards/shard.ts';
import type { ShardTable } from '../shards/shard-table.ts';
import { setDivisions } from '../split/split-points.ts';
import type { SystemItems } from '../system/system-items.ts';
import { tryDecode } from '../try-decode.ts';
import { isEmpty } from './applier.ts';
import { writeMarker } from './marker.ts';

/** A group's part in creating the ranges of a restore (docs/internals/backups.md#creating-the-ranges-of-a-target). All shards are empty, so nothing is copied. */

export interface CreationTarget {
  readonly shards: ShardTable;
  readonly items: SystemItems;
  readonly purge: Purge;
  /** Rebuilds the shard's in-memory state from its items. */
  readonly activated: (shard: Shard) => void;
}

export function creationEntry(creation: RangeCreation): Uint8Array {
  const out = new Writer(256);
  beginEntry(out, EntryBody.createRanges, 0, features.rangeCreation);
  creationBody.write(out, creation);
  return out.finish();
}

/** Changes all its shards or none. The entry may be delayed or repeated: it raises their fences, so it applies only once. */
export function applyCreation(target: CreationTarget, index: number, creation: RangeCreation): void {
  const { shards, items, purge, activated } = target;
  const { id, epoch, backupId, origins } = creation;
  const map = tryDecode(() => new ShardMap({ shardCount: origins.length + 1, origins }));
  if (shards.layout !== 'range' || map === undefined) return;
  const numbers = [...new Set(creation.shards)];
  if (!numbers.every((number) => number < map.count && isReady(shards.get(number), number, creation))) return;
  const divisions = Array.from({ length: map.count }, (): Division[] => []);
  for (const [at, { parent, rule }] of origins.entries())
    must(divisions[parent], 'a parent is in the map').push({ rule, upper: at + 1 });
  for (const number of numbers) {
    const shard = shards.getOrCreate(number);
    if (shard.state === ShardState.serving) {
      purge.dropAfter(shard, index, () => shard.raiseFence(id));
      shard.epoch = epoch;
    } else {
      shard.activateEmpty(id, epoch, index);
      writeMarker(items, shard, { phase: RestorePhase.loading, backupId, lastKey: EMPTY_BYTES });
      activated(shard);
    }
    setDivisions(items, shard, map.extent(number, 0), must(divisions[number], 'a shard of the map'));
    shard.check();
  }
}

/** A former shard gives away keys, so it must be closed by this restore and have none. A new one must have no copy here. */
function isReady(
  shard: Shard | undefined,
  number: number,
  { id, backupId, formerCount }: RangeCreation,
): boolean {
  if ((shard?.fence ?? 0) >= id) return false;
  if (number >= formerCount) return (shard?.state ?? ShardState.absent) === ShardState.absent;
  return shard?.state === ShardState.serving && shard.restoring === backupId && isEmpty(shard);
}
