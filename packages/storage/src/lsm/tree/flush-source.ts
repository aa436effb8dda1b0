import { NO_ITEM } from '../../memtable/key-index.ts';
import type { Flush } from '../../memtable/table-state-store.ts';
import { ENTRY_HEADER_BYTES_MAX, isRedundant, putEntryHead, TOMBSTONE } from '../table/entries.ts';
import { TableFormat } from '../table/format.ts';

/** With larger values, a turn copies fewer keys. */
export const BYTES_PER_KEY_MAX = 1_024;

/** Copies a sealed memtable into the input of write jobs, a bounded number of keys at a time. */
export class FlushSource {
  readonly #memtable: Flush['table'];
  readonly #tableBytes: number;
  readonly #next: () => number;
  #item: number;
  #buffer = new Uint8Array(0);
  #end = 0;

  constructor(memtable: Flush['table'], tableBytes: number) {
    this.#memtable = memtable;
    this.#tableBytes = tableBytes;
    this.#next = memtable.walk(undefined, false);
    this.#item = this.#next();
  }

  get isDone(): boolean {
    return this.#item === NO_ITEM;
  }

  /** Continues the current table, and returns its entries once it is full or the memtable has ended. */
  copy(keysMax: number): Uint8Array<ArrayBuffer> | undefined {
    const turnEnd = this.#end + keysMax * BYTES_PER_KEY_MAX;
    for (let keys = 0; !this.isDone; keys++, this.#item = this.#next()) {
      if (keys === keysMax || this.#end >= turnEnd) return undefined;
      const key = this.#memtable.key(this.#item);
      const value = this.#memtable.value(this.#item);
      const formerLength = this.#memtable.formerLength(this.#item);
      const entry = { key, keyLength: key.length, valueLength: value?.length ?? TOMBSTONE, formerLength };
      if (isRedundant(entry)) continue;
      const bytes = ENTRY_HEADER_BYTES_MAX + key.length + (value?.length ?? 0);
      // The pages of the buffer take no memory until they are written.
      if (this.#end === 0)
        this.#buffer = new Uint8Array(bytes + Math.min(this.#memtable.bytes, this.#tableBytes));
      else if (this.#end + bytes > this.#buffer.length) break;
      this.#end = putEntryHead(this.#buffer, this.#end, entry, 0, false, TableFormat.compressed);
      if (value === undefined) continue;
      this.#buffer.set(value, this.#end);
      this.#end += value.length;
    }
    const entries = this.#buffer.subarray(0, this.#end);
    this.#buffer = new Uint8Array(0);
    this.#end = 0;
    return entries;
  }
}
