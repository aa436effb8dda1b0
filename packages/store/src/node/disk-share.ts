import { hostTuning, type Replica } from '@flotilla/host';
import type { StoreContext } from './context.ts';

/** The part of a disk that the histories of all its groups may take. */
const DISK_SHARE = 1 / 8;
/** What the groups of a store keep together while a disk is short of space. */
const SHORT_DISK_BYTES = 33_554_432;
/** The share of a group is rounded down to this, so that leaders with similar disks agree. One step holds the largest event. */
const SHARE_STEP_BYTES = 4_194_304;

/** The bytes that one of a store's `groups` may take for a history of changes: its watch events, or its journals. */
export function diskShareOf(
  { host, ports, options }: StoreContext,
  replica: Replica,
  groups: number,
): number {
  const lowBytes = options.tuning?.diskLowBytes ?? hostTuning.diskLowBytes;
  const isShort = host.hasFullDisk(replica) || ports.disk.freeBytes() < lowBytes;
  const storeBytes = Math.min(
    ports.disk.totalBytes() * DISK_SHARE,
    isShort ? SHORT_DISK_BYTES : Number.POSITIVE_INFINITY,
  );
  return Math.max(1, Math.floor(storeBytes / groups / SHARE_STEP_BYTES)) * SHARE_STEP_BYTES;
}
