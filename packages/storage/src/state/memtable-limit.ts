import type { Timers } from '@flotilla/ports';
import { checkpointLimits, pageSharingLimits } from '../limits.ts';
import { BYTES_PER_KEY, type StateSizes } from '../memory-budget.ts';
import { CheckpointSize } from './checkpoint-size.ts';

/** The state file as of a recent commit. */
export interface FileExtent {
  /** Pages in use. */
  readonly pages: number;
  readonly pageBytes: number;
  /** Free space in the file system. */
  readonly vacantBytes: number;
  /** A compaction holds a second copy of each checkpoint in memory. */
  readonly isCompacting: boolean;
}

interface TableSize {
  readonly keyCount: number;
  readonly bytes: number;
}

/**
 * Decides when a memtable is full. A checkpoint costs memory and I/O per page. As long as one checkpoint can afford to
 * copy every page of the file, further keys are almost free, and the memtable may use its whole budget (decision 80).
 */
export class MemtableLimit {
  readonly #memtableBytes: number;
  readonly #size: CheckpointSize;
  readonly #extent: () => FileExtent | undefined;

  constructor(timers: Timers, sizes: StateSizes, extent: () => FileExtent | undefined) {
    this.#memtableBytes = sizes.memtableBytes;
    this.#size = new CheckpointSize(timers, sizes.checkpointPages);
    this.#extent = extent;
  }

  isFull(table: TableSize): boolean {
    const bytesMax = Math.min(checkpointLimits.bytesMax, this.#memtableBytes);
    return (table.keyCount >= this.#size.keysMax || table.bytes >= bytesMax) && !this.isSharingPages(table);
  }

  /** True if the memtable has room for more keys, and they would lower the cost per key of its checkpoint. */
  isSharingPages({ keyCount, bytes }: TableSize): boolean {
    const extent = this.#extent();
    if (extent === undefined || extent.isCompacting) return false;
    return (
      extent.vacantBytes >= pageSharingLimits.vacantBytesMin &&
      keyCount >= pageSharingLimits.keysPerPageMin * extent.pages &&
      keyCount < pageSharingLimits.keysPerPageMax * extent.pages &&
      Math.max(bytes, keyCount * BYTES_PER_KEY) < this.#memtableBytes &&
      pagesAfter(extent, bytes) <= this.#size.keysMax
    );
  }

  /** Limits the keys and values written between checkpoints, which the log keeps and a restart replays. */
  get writtenBytesMax(): number {
    const hasSpace = (this.#extent()?.vacantBytes ?? 0) >= pageSharingLimits.vacantBytesMin;
    return Math.max(checkpointLimits.writtenBytesMax, hasSpace ? this.#memtableBytes : 0);
  }

  /** True if the disk might have no room for more than these pending writes. */
  exceedsDisk(pendingBytes: number): boolean {
    if (pendingBytes < pageSharingLimits.scarcePendingBytesMax) return false;
    const extent = this.#extent();
    return extent !== undefined && extent.vacantBytes < pageSharingLimits.vacantBytesMin / 2;
  }

  /** Called when the sync of a checkpoint begins. Returns the function to call when it ends. */
  syncing({ keyCount, bytes }: TableSize): () => void {
    const extent = this.#extent();
    this.#size.begun(keyCount, extent && Math.min(keyCount, pagesAfter(extent, bytes)));
    return () => this.#size.ended();
  }
}

function pagesAfter({ pages, pageBytes }: FileExtent, addedBytes: number): number {
  return pages + addedBytes / pageBytes;
}
