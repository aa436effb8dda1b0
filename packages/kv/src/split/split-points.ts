import { EMPTY_BYTES, Reader, Writer } from '@flotilla/base';
import type { StateView } from '@flotilla/ports';
import type { SplitPoint } from '@flotilla/wire';
import type { Shard } from '../shards/shard.ts';
import { payloadOf, SystemItemType } from '../system/system-format.ts';
import { type SystemItems, systemItemKey } from '../system/system-items.ts';

/**
 * The system item that lists the splits that produced a shard. As an item it moves with the shard, so moves need not know
 * about depths. A shard of depth 0 has none.
 *
 *   (epoch u32 · revision u53)…
 */

/** Sets `Shard.splitPoints` from the item. */
export function loadSplitPoints(state: StateView, shard: Shard): void {
  const stored = state.get(systemItemKey(shard, SystemItemType.splits, EMPTY_BYTES));
  const from = new Reader(stored === undefined ? EMPTY_BYTES : payloadOf(stored));
  const points: SplitPoint[] = [];
  while (from.remaining > 0)
    points.push({ depth: points.length + 1, epoch: from.u32(), revision: from.u53() });
  shard.splitPoints = points;
}

/** Raises the shard's depth by one, at its current epoch and a new revision. */
export function addSplitPoint(items: SystemItems, shard: Shard): void {
  const point = { depth: shard.depth + 1, epoch: shard.epoch, revision: shard.revision };
  shard.splitPoints = [...shard.splitPoints, point];
  const out = new Writer(64);
  for (const { epoch, revision } of shard.splitPoints) {
    out.u32(epoch);
    out.u53(revision);
  }
  shard.advanceRevision();
  items.put(shard, SystemItemType.splits, EMPTY_BYTES, out.take());
}
