import { keyAfter } from '@flotilla/base';
import type { StateSnapshot, TimerId, Timers } from '@flotilla/ports';
import { storageTuning } from '../limits.ts';
import type { LmdbEnvironment, LmdbTransaction } from '../lmdb/environment.ts';
import type { Visit } from '../lmdb/range.ts';
import { type KeyRange, outside } from './key-ranges.ts';
import type { RecordReader } from './record-reader.ts';

/** Space usage of a snapshot and its disk before a checkpoint, in bytes. */
export interface SnapshotCost {
  /** The most that this checkpoint may write. */
  readonly checkpointBytes: number;
  /**
   * The snapshot's initial allowance, minus the worst case of each checkpoint up to and including this one.
   */
  readonly spareBytes: number;
  /** Growth of the file since the snapshot was opened. */
  readonly grownBytes: number;
  readonly idleBytes: number;
  readonly vacantBytes: number;
}

/**
 * Protects the disk's reserve against the worst case, because only a compaction shrinks the file. Above the reserve, only
 * actual growth counts.
 */
export function isTooCostly({
  checkpointBytes,
  spareBytes,
  grownBytes,
  idleBytes,
  vacantBytes,
}: SnapshotCost): boolean {
  if (spareBytes >= 0) return false;
  if (vacantBytes - checkpointBytes < storageTuning.snapshotVacantBytesMin) return true;
  return grownBytes > 0 && idleBytes > vacantBytes;
}

/**
 * Holds a read transaction open, which prevents LMDB from reusing any page freed since. The snapshot
 * therefore closes itself when it is idle, or before the file outgrows the free disk space. It has no other
 * time limit, because sending a large state over a slow link takes hours.
 */
export class LmdbStateSnapshot implements StateSnapshot {
  readonly #reader: RecordReader;
  readonly #timers: Timers;
  readonly #closed: () => void;
  /** Written ahead of a checkpoint that this snapshot does not show. */
  readonly #ahead: readonly KeyRange[];
  #idleTimer: TimerId;
  /** Used size of the file when the snapshot was opened. */
  readonly #usedBytes: number;
  #spareBytes: number;
  #transaction: LmdbTransaction | undefined;
  #closeReason = 'was closed';

  constructor(
    environment: LmdbEnvironment,
    reader: RecordReader,
    options: {
      readonly ahead: readonly KeyRange[];
      readonly timers: Timers;
      readonly closed: () => void;
    },
  ) {
    this.#reader = reader;
    this.#ahead = options.ahead;
    this.#timers = options.timers;
    this.#closed = options.closed;
    environment.refresh();
    this.#usedBytes = environment.usedBytes();
    // Not the sum: growth caused by one snapshot is free space for the next, so retries would accumulate.
    this.#spareBytes = Math.max(environment.idleBytes(), storageTuning.snapshotSpareBytes);
    // Nothing is read through this transaction: it keeps LMDB from reusing the pages of the reader's version.
    // It can be one commit newer than that version, which is safe: LMDB reuses only pages that were freed before the
    // commit of its oldest reader.
    this.#transaction = environment.main.useReadTransaction();
    this.#idleTimer = this.#watchIdle();
  }

  /** `usedBytes` is the current used size of the file. */
  beforeCheckpoint(usedBytes: number, cost: Omit<SnapshotCost, 'spareBytes' | 'grownBytes'>): void {
    this.#spareBytes -= cost.checkpointBytes;
    if (isTooCostly({ ...cost, spareBytes: this.#spareBytes, grownBytes: usedBytes - this.#usedBytes }))
      this.closeForSpace();
  }

  get isOpen(): boolean {
    return this.#transaction !== undefined;
  }

  closeForSpace(): void {
    this.#end('pins too many pages for the free disk space');
  }

  get(key: Uint8Array): Uint8Array | undefined {
    let found: Uint8Array | undefined;
    this.scan(key, keyAfter(key), (_key, value) => {
      found = value.slice();
      return false;
    });
    return found;
  }

  scan(
    from: Uint8Array,
    to: Uint8Array | undefined,
    visit: Visit,
    options?: { readonly reverse?: boolean },
  ): void {
    this.#keepAlive();
    const reverse = options?.reverse === true;
    let wantsMore = true;
    for (const { begin, end } of outside(this.#ahead, from, to, reverse, (begin, end) => [{ begin, end }])) {
      this.#reader.walk(begin, end, reverse, (key, read) => {
        wantsMore = visit(key, read());
        return wantsMore;
      });
      if (!wantsMore) return;
    }
  }

  close(): void {
    this.#end('was closed');
  }

  #end(reason: string): void {
    if (this.#transaction === undefined) return;
    this.#closeReason = reason;
    this.#transaction.done();
    this.#transaction = undefined;
    this.#timers.clear(this.#idleTimer);
    this.#closed();
  }

  #watchIdle(): TimerId {
    return this.#timers.set(storageTuning.snapshotIdleMsMax, () => this.#end('was not read for too long'));
  }

  #keepAlive(): void {
    if (this.#transaction === undefined)
      throw new Error(`this snapshot of the state ${this.#closeReason}; open a new one`);
    this.#timers.clear(this.#idleTimer);
    this.#idleTimer = this.#watchIdle();
  }
}
