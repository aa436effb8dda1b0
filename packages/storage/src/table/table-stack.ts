import { assert } from '@flotilla/base';
import type { StateView } from '@flotilla/ports';
import { NO_ITEM } from './key-index.ts';
import { MemoryTable } from './memory-table.ts';
import { PackedKey } from './packed-key.ts';
import { TableCursor } from './table-cursor.ts';

/** What lies behind the tables. */
export interface Stored extends Pick<StateView, 'get'> {
  /** A scan that verifies only the values that are read: damage in one that a table hides harms nobody. */
  walk(
    from: Uint8Array,
    to: Uint8Array | undefined,
    reverse: boolean,
    visit: (key: Uint8Array, read: () => Uint8Array) => boolean,
  ): void;
}

/**
 * The memory tables in front of the disk. Each goes the same way: active, sealed while its checkpoint is written, cache
 * until the next one is durable, spare, and active again. So a store under steady load keeps their large arrays.
 */
export class TableStack {
  #active = new MemoryTable();
  /** What is not durable: the active table, then the sealed ones, the newest first. */
  readonly #pending: MemoryTable[] = [this.#active];
  /** The last durable one. A write reads its record first, and what was written lately is likely to be written again. */
  #cache: MemoryTable | undefined;
  #spare: MemoryTable | undefined;
  readonly #key = new PackedKey();

  get active(): Pick<MemoryTable, 'keyCount' | 'bytes' | 'commit'> {
    return this.#active;
  }

  get sealedCount(): number {
    return this.#pending.length - 1;
  }

  /** Memory of what is not durable. */
  get pendingBytes(): number {
    let bytes = 0;
    for (const table of this.#pending) bytes += table.bytes;
    return bytes;
  }

  /** The newest value, valid until the next call; what `stored` says if no table knows the key. */
  get(key: Uint8Array, stored: Pick<Stored, 'get'>): Uint8Array | undefined {
    const packed = this.#key.set(key);
    for (const table of this.#pending) {
      const item = table.find(packed);
      if (item !== NO_ITEM) return table.value(item);
    }
    const item = this.#cache?.find(packed) ?? NO_ITEM;
    return item === NO_ITEM ? stored.get(key) : this.#cache?.value(item);
  }

  /** Visits what is stored with what is not durable on top. */
  scan(stored: Pick<Stored, 'walk'>, ...[from, to, visit, options]: Parameters<StateView['scan']>): void {
    const reverse = options?.reverse === true;
    const pending = new TableCursor(this.#pending, from, to, reverse);
    let wantsMore = true;
    const visitPending = (): void => {
      const { key, value } = pending;
      if (key !== undefined && value !== undefined) wantsMore = visit(key, value);
      pending.advance();
    };
    stored.walk(from, to, reverse, (key, read) => {
      for (let order = -1; wantsMore && order < 0; ) {
        order = pending.compareTo(key);
        if (order <= 0) visitPending();
        else wantsMore = visit(key, read());
      }
      return wantsMore;
    });
    while (wantsMore && pending.key !== undefined) visitPending();
  }

  /** Undefined deletes the key. */
  write(key: Uint8Array, value: Uint8Array | undefined): void {
    this.#active.write(this.#key.set(key), value);
  }

  /** Returns a table with all that was committed since the last one. */
  seal(): MemoryTable {
    const sealed = this.#active;
    this.#active = this.#spare ?? new MemoryTable();
    this.#spare = undefined;
    sealed.seal(this.#active);
    this.#pending.unshift(this.#active);
    return sealed;
  }

  /** The disk has the oldest sealed table now. */
  retire(): void {
    assert(this.sealedCount > 0, 'only a sealed table becomes durable');
    this.dropCache();
    this.#cache = this.#pending.pop();
  }

  /** For whoever changes the disk past the tables. */
  dropCache(): void {
    if (this.#cache === undefined) return;
    this.#cache.clear();
    this.#spare = this.#cache;
    this.#cache = undefined;
  }
}
