import { assert, EMPTY_BYTES, equalBytes, Scratch } from '@flotilla/base';
import type { StateStore } from '@flotilla/ports';
import { ItemKind, transactionLimits } from '@flotilla/wire';
import { ItemHandle } from '../items/item-handle.ts';
import type { ItemWriter } from '../items/item-writer.ts';
import type { Shard } from '../shards/shard.ts';
import { type ColdValue, coldValueOf } from '../tiering/stub.ts';
import { isCold, isExpired, RECORD_BYTES_MIN, recordCreateVersion, recordValue } from './record-format.ts';

/**
 * Reads and writes the records of a group's shards, one at a time. `find` selects a record and fills the
 * public fields. `write` or `remove` then acts on that record once.
 */
export class RecordTable {
  readonly #store: StateStore;
  readonly #writer: ItemWriter;
  readonly #item = new ItemHandle(new Scratch());
  #shard: Shard | undefined;
  /** Bytes of the found record, unless it is absent or expired: valid until the next call to the store. */
  #live: Uint8Array | undefined;
  #now = 0;

  /** Version of the found record; 0 if it is absent or expired. */
  version = 0;
  createVersion = 0;
  /** 0 if it does not expire. */
  expiresAt = 0;
  /** Total size of the expired records found so far. */
  expiredBytes = 0;

  constructor(store: StateStore, writer: ItemWriter) {
    this.#store = store;
    this.#writer = writer;
  }

  /**
   * Looks up a record, and makes it the current one. With `omitsValue`, only the versions, the expiry and the size
   * are valid, and the record must not be written.
   */
  find(shard: Shard, key: Uint8Array, now: number, omitsValue = false): void {
    const item = this.#item.select(shard, ItemKind.record, key);
    this.#shard = shard;
    this.#now = now;
    this.#live = undefined;
    this.version = 0;
    this.createVersion = 0;
    this.expiresAt = 0;
    const store = this.#store;
    const stored = omitsValue && store.getHead !== undefined ? store.getHead(item.key) : store.get(item.key);
    if (stored === undefined) return;
    assertLength(stored);
    item.describe(stored);
    if (isExpired(item.expiresAt, now)) {
      this.expiredBytes += stored.length;
      return;
    }
    this.#live = stored;
    this.version = item.revision;
    this.createVersion = recordCreateVersion(stored);
    this.expiresAt = item.expiresAt;
  }

  /** Value of the found record, valid until the next call to the store; empty if there is none. It must not be cold. */
  value(): Uint8Array {
    return this.#live === undefined ? EMPTY_BYTES : recordValue(this.#live);
  }

  /** Whether the found record exists and has this value. A cold one must differ in length. */
  hasValue(expected: Uint8Array): boolean {
    return (
      this.version !== 0 && this.#item.valueBytes === expected.length && equalBytes(this.value(), expected)
    );
  }

  /** Returns the location of the found record's value, if the record exists and is cold. */
  coldValue(): ColdValue | undefined {
    return this.#live !== undefined && isCold(this.#live)
      ? coldValueOf(this.#item.name, this.#live)
      : undefined;
  }

  /** The stored bytes of the found record, valid until the next call to the store. */
  get stored(): Uint8Array {
    return this.#live ?? EMPTY_BYTES;
  }

  /** Whether the found record is stored but has expired. */
  get isExpired(): boolean {
    return this.#item.exists && this.version === 0;
  }

  /** Expiry time of the record that is stored, expired or not; 0 if there is none. */
  get storedExpiresAt(): number {
    return this.#item.expiresAt;
  }

  /** Size of the record that is stored, expired or not. */
  get storedBytes(): number {
    return this.#item.storedBytes;
  }

  /** The expiry that a transaction gives the found record. A kept one may have passed while the key was locked. */
  expiryOf(ttl: number | 'keep', alignTo = 0): number {
    if (ttl === 'keep') return this.storedExpiresAt;
    return expiryAfter(this.#now, ttl, alignTo);
  }

  /**
   * Stores `head` followed by `tail` as the value; `head` may be a view of the found value. A write to a watched key may
   * advance the shard's revision. The revision afterwards is the record's version.
   */
  write(expiresAt: number, head: Uint8Array, tail: Uint8Array): void {
    this.#live = undefined;
    this.#writer.writeRecord(
      this.#shard as Shard,
      this.#item,
      this.#now,
      this.createVersion,
      expiresAt,
      head,
      tail,
    );
  }

  /** Removes the found record, if one is stored. The removal of a watched key may advance the shard's revision. */
  remove(): void {
    this.#live = undefined;
    this.#writer.removeRecord(this.#shard as Shard, this.#item, this.#now);
  }
}

/**
 * Asserts the minimum length of a stored record. Separate from `find`, where the closure would cost an allocation
 * even for an absent key.
 */
function assertLength(stored: Uint8Array): void {
  assert(stored.length >= RECORD_BYTES_MIN, () => `stored record is too short: ${stored.length} bytes`);
}

/** The expiry time that a transaction's TTL gives a record at `now`. */
export function expiryAfter(now: number, ttl: number, alignTo = 0): number {
  if (alignTo > now && Math.abs(alignTo - now - ttl) <= transactionLimits.expiryAlignment) return alignTo;
  return ttl === 0 ? 0 : Math.min(now + ttl, Number.MAX_SAFE_INTEGER);
}
