import { formatBytes } from './format.ts';

/** The rule for free space that `scale`, `replicas`, `drain` and self-repair share. */

/** A store with no more free space than this refuses new replicas. */
export const DISK_RESERVE_BYTES = 536_870_912;
/** Disk space per byte of keys and values, which allows for merges and the log. */
const SPACE_FACTOR = 2;

function neededBytes(dataBytes: number): number {
  return DISK_RESERVE_BYTES + SPACE_FACTOR * dataBytes;
}

/** Whether a store can receive this many bytes of keys and values. */
export function hasRoomFor(dataBytes: number, freeBytes: number): boolean {
  return freeBytes > neededBytes(dataBytes);
}

export function noRoomText(storeId: string, dataBytes: number, freeBytes: number): string {
  const needs = `needs more than ${formatBytes(neededBytes(dataBytes))} to receive ${formatBytes(dataBytes)} of data`;
  return `store ${storeId} has ${formatBytes(freeBytes)} free, but ${needs}`;
}
