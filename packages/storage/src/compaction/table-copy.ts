import { compareBytes, EMPTY_BYTES, keyAfter } from '@flotilla/base';
import { NO_NODE, type TreeCursor } from '../btree/cursor.ts';
import { Arena } from '../lmdb/arena.ts';
import type { LmdbTable } from '../lmdb/environment.ts';

interface Change {
  readonly key: Uint8Array;
  /** Undefined for a removal. */
  readonly value: Uint8Array | undefined;
}

/**
 * Copies one table in key order while the source keeps changing. After `applyChanges`, the target equals the source
 * below the current position. The source must not change during a call of `applyChanges` or `advance`.
 */
export class TableCopy {
  readonly #target: LmdbTable;
  readonly #arena = new Arena();
  #changes: Change[] = [];
  #changedBytes = 0;
  /** Undefined once the end of the table was reached. */
  #position: Uint8Array | undefined = EMPTY_BYTES;
  #copied = 0;

  constructor(target: LmdbTable) {
    this.#target = target;
  }

  get isComplete(): boolean {
    return this.#position === undefined;
  }

  /** Items that `advance` has copied. */
  get copied(): number {
    return this.#copied;
  }

  /** The changes that are not applied yet. */
  get backlog(): { readonly count: number; readonly bytes: number } {
    return { count: this.#changes.length, bytes: this.#changedBytes };
  }

  /** Records a write to the source. One at or above the position is copied when `advance` reaches it. */
  changed(key: Uint8Array, value: Uint8Array | undefined): void {
    if (this.#position !== undefined && compareBytes(key, this.#position) >= 0) return;
    this.#changes.push({ key: this.#keep(key), value: value && this.#keep(value) });
    this.#changedBytes += key.length + (value?.length ?? 0);
  }

  /** Yields the size of each change. */
  *applyChanges(): Generator<number> {
    const changes = this.#changes;
    this.#changes = [];
    this.#changedBytes = 0;
    for (const { key, value } of changes) {
      if (value === undefined) this.#target.remove(key);
      else this.#target.put(key, value);
      yield key.length + (value?.length ?? 0);
    }
  }

  /** Copies items unchanged, and yields the size of each, until the caller stops. Throws `CorruptionError`. */
  *advance(source: TreeCursor, verify?: (key: Uint8Array, value: Uint8Array) => void): Generator<number> {
    if (this.#position === undefined) return;
    source.seek(this.#position);
    for (let index = source.next(); index !== NO_NODE; index = source.next()) {
      const key = source.leaf.key(index);
      const value = source.value(index);
      verify?.(key, value);
      this.#target.put(key, value);
      this.#copied++;
      this.#position = keyAfter(key);
      yield key.length + value.length;
    }
    this.#position = undefined;
  }

  #keep(bytes: Uint8Array): Uint8Array {
    const kept = this.#arena.take(bytes.length);
    kept.set(bytes);
    return kept;
  }
}
