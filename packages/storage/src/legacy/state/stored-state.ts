import { CorruptionError, compareBytes, EMPTY_BYTES, keyAfter, prefixEnd } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import type { PageFile } from '../../btree/page-file.ts';
import type { KeyRange } from '../../key-range.ts';
import { ALL_KEYS, higherKey, lowerKey } from '../../lsm/keys.ts';
import type { Stored } from '../../memtable/table-stack.ts';
import { outside } from './key-ranges.ts';
import { REPLICA_PREFIX_BYTES, RecordReader } from './record-reader.ts';
import { RecordVerifier } from './record-verifier.ts';
import { corruptRecord } from './state-format.ts';
import { readStateVersion, type StateVersion } from './state-version.ts';

/** A record or a corrupt range. Key and value are valid until the next item. */
export type StoredItem =
  { readonly key: Uint8Array; readonly value: Uint8Array } | { readonly corrupt: KeyRange };

/** The last checkpoint in the state file of versions 0.1.0 and 0.2.0. Throws `CorruptionError`. */
export class StoredLmdbState implements Stored {
  readonly #file: PageFile;
  readonly #hasher: Hasher;
  readonly #version: StateVersion;
  readonly #reader: RecordReader;

  constructor(file: PageFile, hasher: Hasher) {
    this.#file = file;
    this.#hasher = hasher;
    this.#version = readStateVersion(file, hasher);
    this.#reader = new RecordReader(file, hasher, this.#version, { branchSlots: 2_048, leafSlots: 256 });
  }

  get recordCount(): number {
    return this.#version.records.entries;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#isAhead(key) ? undefined : this.#reader.get(key);
  }

  walk(...[from, to, reverse, visit]: Parameters<Stored['walk']>): void {
    let wantsMore = true;
    for (const { begin, end } of outside(this.#version.ahead, from, to, reverse, (begin, end) => [
      { begin, end },
    ])) {
      this.#reader.walk(begin, end, reverse, (key, read) => {
        wantsMore = visit(key, read);
        return wantsMore;
      });
      if (!wantsMore) return;
    }
  }

  /**
   * Yields all records in key order. A corrupt record yields the keys under which it may have been written, which lie
   * within one replica. Corruption of a page throws, because the affected replicas are unknown.
   */
  *items(): Generator<StoredItem> {
    const records = new RecordVerifier(this.#file, this.#hasher, this.#version, {});
    const { cursor } = records;
    let count = 0;
    let lastKey: Uint8Array = EMPTY_BYTES;
    /** Corrupt records since the last intact one, each with its replica's range. */
    let suspects: KeyRange[] = [];
    for (const index of cursor.all()) {
      count++;
      const key = cursor.leaf.key(index).slice();
      const value = records.value(index, key);
      if (value === undefined) {
        const original = records.originalKey(index);
        if (original === undefined && !cursor.isLeafInOrder()) throw corruptRecord(key);
        if (original !== undefined) yield { corrupt: { from: original, to: keyAfter(original) } };
        else suspects.push(replicaRangeFrom(key, keyAfter(lastKey)));
        continue;
      }
      if (compareBytes(lastKey, key) >= 0) throw corruptRecord(key);
      for (const { from, to } of suspects) yield { corrupt: { from, to: lowerKey(to, key) } };
      if (suspects.length > 0) suspects = [];
      lastKey = key;
      if (!this.#isAhead(key)) yield { key, value };
    }
    for (const corrupt of suspects) yield { corrupt };
    if (count !== this.recordCount)
      throw new CorruptionError(`the data file is corrupt: it has ${count} of ${this.recordCount} records`);
  }

  /** Whether a key belongs to a checkpoint that did not complete. */
  #isAhead(key: Uint8Array): boolean {
    return this.#version.ahead.some(
      ({ from, to }) => compareBytes(from, key) <= 0 && compareBytes(key, to) < 0,
    );
  }
}

function replicaRangeFrom(key: Uint8Array, from: Uint8Array): KeyRange {
  const prefix = key.slice(0, REPLICA_PREFIX_BYTES);
  return { from: higherKey(prefix, from), to: prefixEnd(prefix) ?? ALL_KEYS.to };
}
