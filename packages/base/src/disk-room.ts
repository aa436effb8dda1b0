import { formatBytes, formatList } from './format.ts';

/** The rule for free space of every command that places data. */

/** A store with no more free space than this refuses new replicas. */
export const DISK_RESERVE_BYTES = 536_870_912;
/** Disk space per byte of keys and values, which allows for merges and the log. */
const SPACE_FACTOR = 2;

export interface StoreDisk {
  readonly storeId: string;
  readonly node?: string | undefined;
  readonly diskFreeBytes: number;
  readonly diskTotalBytes: number;
}

/** Stores do not report which disk they use. Those of one node whose disks have the same size are assumed to share one. */
function diskOf({ storeId, node, diskTotalBytes }: StoreDisk): string {
  return node ? `${diskTotalBytes} ${node}` : storeId;
}

/** The bytes of keys and values that a plan copies to each disk. */
export class IncomingData {
  readonly #disks = new Map<string, { bytes: number; readonly stores: Set<string> }>();
  readonly #reserveBytes: number;
  readonly #factor: number;

  /** `reserveBytes` must remain free on each disk, if each byte of data takes `factor` bytes there. */
  constructor(reserveBytes: number = DISK_RESERVE_BYTES, factor: number = SPACE_FACTOR) {
    this.#factor = factor;
    this.#reserveBytes = reserveBytes;
  }

  add(store: StoreDisk, bytes: number): void {
    const disk = this.#disks.get(diskOf(store)) ?? { bytes: 0, stores: new Set<string>() };
    disk.bytes += bytes;
    disk.stores.add(store.storeId);
    this.#disks.set(diskOf(store), disk);
  }

  bytesOf(store: StoreDisk): number {
    return this.#disks.get(diskOf(store))?.bytes ?? 0;
  }

  hasRoom(store: StoreDisk, moreBytes = 0): boolean {
    return store.diskFreeBytes > this.#neededBytes(this.bytesOf(store) + moreBytes);
  }

  noRoomText(store: StoreDisk, moreBytes = 0): string {
    const bytes = this.bytesOf(store) + moreBytes;
    const others = [...(this.#disks.get(diskOf(store))?.stores ?? [])].filter((id) => id !== store.storeId);
    const shared = others.length === 0 ? '' : ` together with ${formatList(others)} on its node`;
    const what = bytes === 0 ? 'a replica' : `${formatBytes(bytes)} of data`;
    const needs = `needs more than ${formatBytes(this.#neededBytes(bytes))} to receive ${what}`;
    return `store ${store.storeId} has ${formatBytes(store.diskFreeBytes)} free, but ${needs}${shared}`;
  }

  #neededBytes(dataBytes: number): number {
    return this.#reserveBytes + this.#factor * dataBytes;
  }
}
