import { EMPTY_BYTES } from '@flotilla/base';
import { type StandbyMarker, standbyMarker } from '@flotilla/wire/internal/standby';
import type { Shard } from '../shards/shard.ts';
import { SystemItemType } from '../system/system-format.ts';
import type { SystemItems } from '../system/system-items.ts';

/** The IDs of the system items of type `standby`. Shard 0 keeps the header and the users of its last complete point. */
export const standbyItems: Readonly<Record<'marker' | 'header' | 'auth', Uint8Array>> = {
  marker: EMPTY_BYTES,
  header: Uint8Array.of(1),
  auth: Uint8Array.of(2),
};

export function readStandbyMarker(items: SystemItems, shard: Shard): StandbyMarker | undefined {
  const payload = items.get(shard, SystemItemType.standby, standbyItems.marker);
  return payload && standbyMarker.decode(payload);
}

/** Sets `Shard.standby` from the marker. */
export function loadStandbyMarker(items: SystemItems, shard: Shard): void {
  shard.standby = readStandbyMarker(items, shard);
}

/** Replaces the marker, at a new revision. It is never removed, because its claim fences delayed steps. */
export function writeStandbyMarker(items: SystemItems, shard: Shard, marker: StandbyMarker): void {
  const payload = standbyMarker.encode(marker);
  shard.advanceRevision();
  items.put(shard, SystemItemType.standby, standbyItems.marker, payload);
  shard.standby = standbyMarker.decode(payload);
  // Waiting polls must report the closure.
  if (shard.isClosed) shard.feeds?.markAllChanged();
}
