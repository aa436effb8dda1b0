import type { Hasher, StateSnapshot, TimerId, Timers } from '@flotilla/ports';
import { storageTuning } from './limits.ts';
import type { LmdbEnvironment, LmdbTable, LmdbTransaction } from './lmdb-environment.ts';
import { soundRange, type Visit, visitStored } from './lmdb-range.ts';
import { decodeState } from './state-format.ts';

/**
 * A read transaction held open. As long as it is, LMDB cannot reuse a single page that was freed since. So it ends when
 * nobody reads it for a while, or when the file has grown by much and the disk has little room left, whether its owner
 * likes it or not. One that is read may take as long as it needs: a large state takes hours over a slow link.
 */
export class LmdbStateSnapshot implements StateSnapshot {
  readonly #table: LmdbTable;
  readonly #hasher: Hasher;
  readonly #timers: Timers;
  readonly #closed: () => void;
  #idleTimer: TimerId;
  #growthTimer: TimerId | undefined;
  #transaction: LmdbTransaction | undefined;
  #why = 'was closed';

  constructor(
    environment: LmdbEnvironment,
    table: LmdbTable,
    hasher: Hasher,
    options: {
      readonly timers: Timers;
      readonly fileBytes: () => number;
      /** False while the disk has little room. */
      readonly mayGrow: (() => boolean) | undefined;
      readonly closed: () => void;
    },
  ) {
    this.#table = table;
    this.#hasher = hasher;
    this.#timers = options.timers;
    this.#closed = options.closed;
    environment.refresh();
    this.#transaction = table.useReadTransaction();
    this.#idleTimer = this.#watchIdle();
    const bytesMax = options.fileBytes() + storageTuning.snapshotGrowthBytesMax;
    const watch = (): void => {
      this.#growthTimer = this.#timers.set(storageTuning.snapshotGrowthCheckMs, () => {
        if (options.fileBytes() > bytesMax && options.mayGrow?.() !== true)
          this.#end('made the file grow too far');
        else watch();
      });
    };
    watch();
  }

  get(key: Uint8Array): Uint8Array | undefined {
    // Not by `get` of the table: while a write transaction is open LMDB answers that one from the write
    // transaction, whatever it is given. Only ranges keep to the transaction that they are told.
    const after = new Uint8Array(key.length + 1);
    after.set(key);
    for (const { value } of soundRange(this.#table, key, after, false, this.#live())) {
      return decodeState(this.#hasher, key, value).slice();
    }
    return undefined;
  }

  scan(
    from: Uint8Array,
    to: Uint8Array | undefined,
    visit: Visit,
    options?: { readonly reverse?: boolean },
  ): void {
    const reverse = options?.reverse === true;
    const pairs = soundRange(this.#table, from, to, reverse, this.#live());
    visitStored(pairs, this.#hasher, visit);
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
    if (this.#growthTimer !== undefined) this.#timers.clear(this.#growthTimer);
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
