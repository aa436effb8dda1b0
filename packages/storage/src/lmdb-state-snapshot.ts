import { keyAfter } from '@flotilla/base';
import type { StateSnapshot, TimerId, Timers } from '@flotilla/ports';
import { type KeyRange, outside } from './key-ranges.ts';
import { storageTuning } from './limits.ts';
import type { LmdbEnvironment, LmdbTransaction } from './lmdb-environment.ts';
import type { Visit } from './lmdb-range.ts';
import type { RecordReader } from './state/record-reader.ts';

/** Where a snapshot and its disk stand before a checkpoint, in bytes. */
export interface SnapshotCost {
  /** The most that this checkpoint may write. */
  readonly checkpointBytes: number;
  /** Left of what lay idle as the snapshot was opened, if each checkpoint since, and this one, writes the most. */
  readonly spareBytes: number;
  /** Of the file, since then. */
  readonly grownBytes: number;
  readonly idleBytes: number;
  readonly vacantBytes: number;
}

/** The last room of a disk is kept by the worst that may happen; above it counts what has happened. The file never shrinks. */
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
 * A read transaction held open. As long as it is, LMDB cannot reuse a single page that was freed since. So it ends when
 * nobody reads it for a while, or before it makes the file grow beyond what the disk can spare, whether its owner
 * likes it or not. One that is read may take as long as it needs: a large state takes hours over a slow link.
 */
export class LmdbStateSnapshot implements StateSnapshot {
  readonly #reader: RecordReader;
  readonly #timers: Timers;
  readonly #closed: () => void;
  /** Written ahead of a checkpoint that this snapshot does not show. */
  readonly #ahead: readonly KeyRange[];
  #idleTimer: TimerId;
  /** Of the file, as this was opened. */
  readonly #usedBytes: number;
  #spareBytes: number;
  #transaction: LmdbTransaction | undefined;
  #why = 'was closed';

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
    // Not their sum: what one snapshot made the file grow is idle for the next, and attempts must not add up.
    this.#spareBytes = Math.max(environment.idleBytes(), storageTuning.snapshotSpareBytes);
    // Nothing is read through this transaction: it keeps LMDB from reusing the pages of the reader's version.
    // It can be one commit newer than that version, which is safe: LMDB reuses only pages that were freed before the
    // commit of its oldest reader.
    this.#transaction = environment.main.useReadTransaction();
    this.#idleTimer = this.#watchIdle();
  }

  /** `usedBytes`: of the file, now. */
  beforeCheckpoint(usedBytes: number, cost: Omit<SnapshotCost, 'spareBytes' | 'grownBytes'>): void {
    this.#spareBytes -= cost.checkpointBytes;
    if (isTooCostly({ ...cost, spareBytes: this.#spareBytes, grownBytes: usedBytes - this.#usedBytes }))
      this.#end('keeps more pages than the disk has room for');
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

  #end(why: string): void {
    if (this.#transaction === undefined) return;
    this.#why = why;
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
      throw new Error(`this snapshot of the state ${this.#why}; open a new one`);
    this.#timers.clear(this.#idleTimer);
    this.#idleTimer = this.#watchIdle();
  }
}
