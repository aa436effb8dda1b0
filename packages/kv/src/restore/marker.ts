import { EMPTY_BYTES, Reader, Writer } from '@flotilla/base';
import { type Digest, limits, RestorePhase, restoreLimits } from '@flotilla/wire';
import type { Shard } from '../shards/shard.ts';
import { SystemItemType } from '../system/system-format.ts';
import type { SystemItems } from '../system/system-items.ts';

/**
 * The system item that records the restore of a shard. It stays after the restore has finished.
 *
 *   phase u8 · backup ID text · last key bytes16 · record digest · [last intent bytes16]
 */
export interface RestoreMarker {
  readonly phase: RestorePhase;
  readonly backupId: string;
  /** The last key loaded. */
  readonly lastKey: Uint8Array;
  /** The ID of the last installed intent that has increments. Since format 4. */
  readonly lastIntent?: Uint8Array | undefined;
  /** The shard's record digest when the marker was written. */
  readonly digest: Digest;
}

export function readMarker(items: SystemItems, shard: Shard): RestoreMarker | undefined {
  const payload = items.get(shard, SystemItemType.restore, EMPTY_BYTES);
  if (payload === undefined) return undefined;
  const from = new Reader(payload);
  return {
    phase: from.u8() as RestorePhase,
    backupId: from.text(restoreLimits.backupIdBytes),
    lastKey: new Uint8Array(from.bytes16(limits.keyBytes)),
    digest: { hi: from.u32(), lo: from.u32() },
    lastIntent: from.remaining === 0 ? undefined : new Uint8Array(from.bytes16(limits.keyBytes)),
  };
}

/** Sets `Shard.restoring` from the marker. */
export function loadMarker(items: SystemItems, shard: Shard): void {
  const marker = readMarker(items, shard);
  shard.restoring = marker?.phase === RestorePhase.finished ? undefined : marker?.backupId;
}

/** Replaces or removes the marker, at a new revision. */
export function writeMarker(
  items: SystemItems,
  shard: Shard,
  marker: Omit<RestoreMarker, 'digest'> | undefined,
): void {
  shard.advanceRevision();
  if (marker === undefined) {
    items.delete(shard, SystemItemType.restore, EMPTY_BYTES);
  } else {
    const out = new Writer(256);
    out.u8(marker.phase);
    out.text(marker.backupId);
    out.bytes16(marker.lastKey);
    out.u32(shard.records.hi);
    out.u32(shard.records.lo);
    if (marker.lastIntent !== undefined) out.bytes16(marker.lastIntent);
    items.put(shard, SystemItemType.restore, EMPTY_BYTES, out.take());
  }
  loadMarker(items, shard);
}
