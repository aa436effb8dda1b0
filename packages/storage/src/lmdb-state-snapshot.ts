import { plainBytes } from '@flotilla/base';
import type { Hasher, StateSnapshot, TimerId, Timers } from '@flotilla/ports';
import { commitNote } from './commit-record.ts';
import { type KeyRange, outside } from './key-ranges.ts';
import { storageTuning } from './limits.ts';
import type { LmdbEnvironment, LmdbTable, LmdbTransaction } from './lmdb-environment.ts';
import { soundRange, type Visit } from './lmdb-range.ts';
import { decodeAhead, decodeState } from './state-format.ts';
import type { ValueTails } from './value-tails.ts';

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
  readonly #table: LmdbTable;
  readonly #tails: ValueTails;
  readonly #hasher: Hasher;
  readonly #timers: Timers;
  readonly #closed: () => void;
  readonly #meta: LmdbTable;
  /** Written ahead of a checkpoint that this snapshot does not show. */
  #ahead: readonly KeyRange[] | undefined;
  #idleTimer: TimerId;
  /** Of the file, as this was opened. */
  readonly #usedBytes: number;
  #spareBytes: number;
  #transaction: LmdbTransaction | undefined;
  #why = 'was closed';

  constructor(
    environment: LmdbEnvironment,
    table: LmdbTable,
    hasher: Hasher,
    options: {
      readonly tails: ValueTails;
      readonly meta: LmdbTable;
      readonly timers: Timers;
      readonly closed: () => void;
    },
  ) {
    this.#table = table;
    this.#tails = options.tails;
    this.#meta = options.meta;
    this.#hasher = hasher;
    this.#timers = options.timers;
    this.#closed = options.closed;
    environment.refresh();
    this.#transaction = table.useReadTransaction();
    this.#idleTimer = this.#watchIdle();
    this.#usedBytes = environment.usedBytes();
    // Not their sum: what one snapshot made the file grow is idle for the next, and attempts must not add up.
    this.#spareBytes = Math.max(environment.idleBytes(), storageTuning.snapshotSpareBytes);
  }

  /** `usedBytes`: of the file, now. */
  beforeCheckpoint(usedBytes: number, cost: Omit<SnapshotCost, 'spareBytes' | 'grownBytes'>): void {
    this.#spareBytes -= cost.checkpointBytes;
    if (isTooCostly({ ...cost, spareBytes: this.#spareBytes, grownBytes: usedBytes - this.#usedBytes }))
      this.#end('keeps more pages than the disk has room for');
  }

  get(key: Uint8Array): Uint8Array | undefined {
    // Not by `get` of the table: while a write transaction is open LMDB answers that one from the write
    // transaction, whatever it is given. Only ranges keep to the transaction that they are told.
    let found: Uint8Array | undefined;
    this.scan(key, Uint8Array.of(...key, 0), (_key, value) => {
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
    const transaction = this.#live();
    this.#ahead ??= decodeAhead(this.#hasher, commitNote(this.#meta, transaction));
    const reverse = options?.reverse === true;
    const pairs = outside(this.#ahead, from, to, reverse, (begin, end) =>
      soundRange(this.#table, begin, end, reverse, transaction),
    );
    for (const pair of pairs) {
      const key = plainBytes(pair.key);
      const stored = this.#tails.join(key, pair.value, transaction);
      if (!visit(key, decodeState(this.#hasher, key, stored))) return;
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

  #live(): LmdbTransaction {
    if (this.#transaction !== undefined) {
      this.#timers.clear(this.#idleTimer);
      this.#idleTimer = this.#watchIdle();
      return this.#transaction;
    }
    throw new Error(`this snapshot of the state ${this.#why}; open a new one`);
  }
}
