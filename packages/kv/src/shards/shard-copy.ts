import { EMPTY_BYTES } from '@flotilla/base';
import { DigestSum, ItemKind, type LiveItemKind } from '@flotilla/wire';
import { type KeySpace, Kind } from '../records/keys.ts';

/**
 * The items of one shard under one generation: where they are stored, and their totals. A `Shard` is such a copy, and so is
 * each half of an open split. `ItemWriter` keeps the totals equal to the stored items, and `ShardCheck` verifies them.
 */
export class ShardCopy {
  readonly number: number;
  /** Log index of the entry that created the copy. No other copy of the shard in this group has it. 0 if there is no copy. */
  generation = 0;
  /** Sum of the hashes of the stored records, including expired ones. */
  readonly records: DigestSum = new DigestSum();
  /** Sum of the hashes of the stored session rows and system items. Lags behind the rows that `SessionTable` has not flushed. */
  readonly rows: DigestSum = new DigestSum();
  recordCount = 0;
  /** Keys and values, without overhead. */
  recordBytes = 0;
  /** The part of `recordBytes` that is in the object store. */
  coldBytes = 0;
  /** Includes unflushed rows, because the limit on sessions must not depend on when a replica flushes. */
  rowCount = 0;
  /**
   * No record or session row of a serving copy expires before this log time, so expiry scans start here. It may be too low,
   * because removals do not raise it. Not replicated, and without meaning in a copy that does not serve.
   */
  nextDue: number = Number.POSITIVE_INFINITY;
  /** The key prefixes under `generation`. Only `useGeneration` sets them. */
  recordHead: Uint8Array = EMPTY_BYTES;
  rowHead: Uint8Array = EMPTY_BYTES;
  expiryHead: Uint8Array = EMPTY_BYTES;
  systemHead: Uint8Array = EMPTY_BYTES;
  protected readonly keys: KeySpace;

  constructor(number: number, keys: KeySpace) {
    this.number = number;
    this.keys = keys;
  }

  /** Selects the generation for subsequent reads and writes. */
  useGeneration(generation: number): void {
    this.generation = generation;
    this.recordHead = this.keys.head(this.number, generation, Kind.record);
    this.rowHead = this.keys.head(this.number, generation, Kind.row);
    this.expiryHead = this.keys.head(this.number, generation, Kind.expiry);
    this.systemHead = this.keys.head(this.number, generation, Kind.system);
  }

  headOf(kind: LiveItemKind): Uint8Array {
    if (kind === ItemKind.record) return this.recordHead;
    return kind === ItemKind.row ? this.rowHead : this.systemHead;
  }
}
