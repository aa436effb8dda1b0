import { assert, EMPTY_BYTES, Scratch } from '@flotilla/base';
import type { Hasher, StateStore } from '@flotilla/ports';
import { type BackupRecord, ItemKind, limits } from '@flotilla/wire';
import type { Mark } from '../backup/mark.ts';
import type { ChangeIndex } from '../moves/change-index.ts';
import type { OpenExport, Shard } from '../shards/shard.ts';
import { getU32, getU53, isU53, setU32, setU53 } from './fields.ts';
import { expiryKey } from './keys.ts';

/**
 * Stored record: flags u8 · version u53 · createVersion u53 · [expiresAt u53] · value · item hash u64.
 *
 * The item hash covers the key and the rest of the record. Storing it lets a write subtract the old item from
 * the shard's digest without rehashing the old value. Key and record are built in one buffer and hashed in
 * one call.
 */
const HAS_EXPIRY = 1;
const EXPIRES_AT = 17;
const HASH_BYTES = 8;
const PLAIN_BYTES = 17 + HASH_BYTES;

/**
 * The target reads each record that a tombstone removes. This divisor limits those reads to 16 MiB per delta.
 */
const REMOVED_PER_WEIGHT = 64;

const itemScratch = new Scratch();

export function recordVersion(record: Uint8Array): number {
  return getU53(record, 1);
}

export function recordCreateVersion(record: Uint8Array): number {
  return getU53(record, 9);
}

/** 0 when the record does not expire. */
export function recordExpiresAt(record: Uint8Array): number {
  return (record[0] as number) === 0 ? 0 : getU53(record, EXPIRES_AT);
}

function valueAt(record: Uint8Array): number {
  return (record[0] as number) === 0 ? EXPIRES_AT : EXPIRES_AT + 8;
}

export function recordValue(record: Uint8Array): Uint8Array {
  return record.subarray(valueAt(record), record.length - HASH_BYTES);
}

export function recordValueBytes(record: Uint8Array): number {
  return record.length - HASH_BYTES - valueAt(record);
}

/** Returns whether the bytes are a well-formed stored record. */
export function isValidRecord(stored: Uint8Array): boolean {
  const flags = stored[0];
  if (flags !== 0 && flags !== HAS_EXPIRY) return false;
  const valueBytes = stored.length - HASH_BYTES - valueAt(stored);
  if (valueBytes < 0 || valueBytes > limits.valueBytes) return false;
  if (!isU53(stored, 1) || !isU53(stored, 9)) return false;
  if (flags === HAS_EXPIRY && !isU53(stored, EXPIRES_AT)) return false;
  return recordCreateVersion(stored) > 0 && recordCreateVersion(stored) <= recordVersion(stored);
}

export function isExpired(expiresAt: number, now: number): boolean {
  return expiresAt !== 0 && now >= expiresAt;
}

/** A record in its stored encoding, with its trailing hash decoded. */
export interface EncodedRecord {
  readonly name: Uint8Array;
  readonly stored: Uint8Array;
  readonly hashHi: number;
  readonly hashLo: number;
}

/**
 * Reads and writes the records of a group's shards, one at a time. `find` selects a record and fills the
 * public fields; the mutating methods act on the selected record.
 */
export class RecordTable {
  readonly #store: StateStore;
  readonly #hasher: Hasher;
  readonly #changes: ChangeIndex;
  readonly #keyScratch = new Scratch();
  readonly #nameAt: number;
  #shard: Shard | undefined;
  /** Bytes of the found record, if any is stored: valid until the next call to the store. */
  #stored: Uint8Array | undefined;
  #storedRevision = 0;
  #storedBytes = 0;
  #storedValueBytes = 0;
  #storedHashHi = 0;
  #storedHashLo = 0;
  #storedExpiresAt = 0;
  #now = 0;
  #key: Uint8Array = EMPTY_BYTES;
  /** The key with its shard prefix. */
  #fullKey: Uint8Array = EMPTY_BYTES;

  /** Version of the found record; 0 if it is absent or expired. */
  version = 0;
  createVersion = 0;
  /** 0 if it does not expire. */
  expiresAt = 0;
  /** Total size of the expired records found so far. */
  expiredBytes = 0;

  constructor(store: StateStore, hasher: Hasher, changes: ChangeIndex, nameAt: number) {
    this.#changes = changes;
    this.#store = store;
    this.#hasher = hasher;
    this.#nameAt = nameAt;
  }

  #select(shard: Shard, key: Uint8Array): void {
    this.#shard = shard;
    this.#key = key;
    const fullKey = this.#keyScratch.take(this.#nameAt + key.length);
    fullKey.set(shard.recordHead, 0);
    fullKey.set(key, this.#nameAt);
    this.#fullKey = fullKey;
  }

  find(shard: Shard, key: Uint8Array, now: number): void {
    this.#select(shard, key);
    this.#now = now;
    const stored = this.#store.get(this.#fullKey);
    this.#stored = stored;
    this.version = 0;
    this.createVersion = 0;
    this.expiresAt = 0;
    if (stored === undefined) return;
    this.#readMetadata(stored);
    if (isExpired(this.#storedExpiresAt, now)) {
      this.expiredBytes += stored.length;
      return;
    }
    this.version = recordVersion(stored);
    this.createVersion = recordCreateVersion(stored);
    this.expiresAt = this.#storedExpiresAt;
  }

  #readMetadata(stored: Uint8Array): void {
    assert(stored.length >= PLAIN_BYTES, () => `stored record is too short: ${stored.length} bytes`);
    const hashAt = stored.length - HASH_BYTES;
    this.#storedRevision = recordVersion(stored);
    this.#storedBytes = stored.length;
    this.#storedValueBytes = hashAt - valueAt(stored);
    this.#storedHashLo = getU32(stored, hashAt);
    this.#storedHashHi = getU32(stored, hashAt + 4);
    this.#storedExpiresAt = recordExpiresAt(stored);
  }

  /** Value of the found record, valid until the next call to the store; empty if there is none. */
  value(): Uint8Array {
    return this.version === 0 || this.#stored === undefined ? EMPTY_BYTES : recordValue(this.#stored);
  }

  /**
   * Stores `head` followed by `tail` as the value; `head` may be a view of the found value. `revision` is the shard's.
   * A write to a watched key may advance it; the shard's revision afterwards is the record's version.
   */
  write(
    revision: number,
    createVersion: number,
    expiresAt: number,
    head: Uint8Array,
    tail: Uint8Array,
  ): void {
    const { feeds } = this.#shard as Shard;
    const matching = feeds?.matching(this.#key);
    if (feeds === undefined || matching === undefined) {
      this.#write(revision, createVersion, expiresAt, head, tail);
      return;
    }
    if (this.isExpired) feeds.emit(matching, this.#now, 0, this.#key, EMPTY_BYTES);
    const version = feeds.takeRevision();
    const created = this.version === 0 ? version : createVersion;
    const stored = this.#write(version, created, expiresAt, head, tail);
    feeds.emit(matching, this.#now, created, this.#key, recordValue(stored));
  }

  /** Returns the stored record, which is valid until the next write. */
  #write(
    revision: number,
    createVersion: number,
    expiresAt: number,
    head: Uint8Array,
    tail: Uint8Array,
  ): Uint8Array {
    const key = this.#key;
    const keyLength = key.length;
    const begin = keyLength + (expiresAt === 0 ? EXPIRES_AT : EXPIRES_AT + 8);
    const hashAt = begin + head.length + tail.length;
    const item = itemScratch.take(hashAt + HASH_BYTES);
    item.set(key, 0);
    item[keyLength] = expiresAt === 0 ? 0 : HAS_EXPIRY;
    setU53(item, keyLength + 1, revision);
    setU53(item, keyLength + 9, createVersion);
    if (expiresAt !== 0) setU53(item, keyLength + EXPIRES_AT, expiresAt);
    if (head.length > 0) item.set(head, begin);
    item.set(tail, begin + head.length);
    const hasher = this.#hasher;
    hasher.hash(item.subarray(0, hashAt));
    setU32(item, hashAt, hasher.low);
    setU32(item, hashAt + 4, hasher.high);

    const stored = item.subarray(keyLength);
    this.#replace(stored, hasher.high, hasher.low);
    return stored;
  }

  /** Replaces the found record with one copied from another group. */
  adopt(record: EncodedRecord): void {
    this.#replace(record.stored, record.hashHi, record.hashLo);
  }

  /** Like `adopt`, but skips the lookup. The key must not exist. */
  add(shard: Shard, record: EncodedRecord): void {
    this.#select(shard, record.name);
    this.#stored = undefined;
    this.adopt(record);
  }

  /** Stores a record of a backup with its versions, and without an event. The key must not exist. */
  insert(shard: Shard, { key, version, createVersion, expiresAt }: BackupRecord, value: Uint8Array): void {
    this.#select(shard, key);
    this.#stored = undefined;
    this.#write(version, createVersion, expiresAt, EMPTY_BYTES, value);
  }

  /** Whether the found record is stored but has expired. */
  get isExpired(): boolean {
    return this.#stored !== undefined && this.version === 0;
  }

  /** Expiry time of the record that is stored, expired or not; 0 if there is none. */
  get storedExpiresAt(): number {
    return this.#stored === undefined ? 0 : this.#storedExpiresAt;
  }

  /** The expiry that a transaction gives the found record. A kept one may have passed while the key was locked. */
  expiryOf(ttl: number | 'keep'): number {
    if (ttl === 'keep') return this.storedExpiresAt;
    return ttl === 0 ? 0 : Math.min(this.#now + ttl, Number.MAX_SAFE_INTEGER);
  }

  /** Size of the record that is stored, expired or not. */
  get storedBytes(): number {
    return this.#stored === undefined ? 0 : this.#storedBytes;
  }

  /** Revision of the record that is stored, expired or not; 0 if there is none. */
  get storedRevision(): number {
    return this.#stored === undefined ? 0 : this.#storedRevision;
  }

  #replace(stored: Uint8Array, hashHi: number, hashLo: number): void {
    const shard = this.#shard as Shard;
    const key = this.#key;
    const expiresAt = recordExpiresAt(stored);
    const oldExpiresAt = this.#stored === undefined ? 0 : this.#storedExpiresAt;
    const valueBytes = stored.length - HASH_BYTES - valueAt(stored);
    if (this.#stored === undefined) {
      shard.recordCount++;
      shard.recordBytes += key.length + valueBytes;
    } else {
      shard.recordBytes += valueBytes - this.#storedValueBytes;
      shard.records.subtract(this.#storedHashHi, this.#storedHashLo);
    }
    shard.records.add(hashHi, hashLo);
    if (shard.openExport !== undefined) this.#recordChange(shard, key, recordVersion(stored), stored.length);
    if (shard.mark !== undefined) this.#saveImage(shard.mark);
    this.#stored = undefined;
    this.#store.put(this.#fullKey, stored);
    shard.split?.mirrorPut(this.#store, this.#hasher, ItemKind.record, key, stored);
    if (oldExpiresAt !== expiresAt) this.#moveExpiry(shard, key, oldExpiresAt, expiresAt);
  }

  #saveImage(mark: Mark): void {
    if (this.#stored === undefined) return;
    mark.saveImage(this.#store, mark.recordHead, this.#fullKey, this.#storedRevision);
  }

  #recordChange(shard: Shard, key: Uint8Array, revision: number, storedBytes: number): void {
    const former = this.storedRevision;
    const formerBytes = key.length + this.#storedBytes;
    const bytes = key.length + storedBytes;
    this.#changes.record(
      shard.openExport as OpenExport,
      ItemKind.record,
      key,
      former,
      formerBytes,
      revision,
      bytes,
    );
  }

  #moveExpiry(shard: Shard, key: Uint8Array, from: number, to: number): void {
    if (from !== 0) this.#store.delete(expiryKey(shard.expiryHead, from, key));
    if (to === 0) return;
    this.#store.put(expiryKey(shard.expiryHead, to, key), EMPTY_BYTES);
    if (to < shard.nextDue) shard.nextDue = to;
  }

  /** Removes the found record, if one is stored. The removal of a watched key may advance the shard's revision. */
  remove(): void {
    if (this.#stored === undefined) return;
    const shard = this.#shard as Shard;
    const key = this.#key;
    const matching = shard.feeds?.matching(key);
    if (matching !== undefined) shard.feeds?.emit(matching, this.#now, 0, key, EMPTY_BYTES);
    shard.recordCount--;
    shard.recordBytes -= key.length + this.#storedValueBytes;
    shard.records.subtract(this.#storedHashHi, this.#storedHashLo);
    const expiresAt = this.#storedExpiresAt;
    if (shard.openExport !== undefined)
      this.#recordChange(shard, key, shard.revision, Math.floor(this.#storedBytes / REMOVED_PER_WEIGHT));
    if (shard.mark !== undefined) this.#saveImage(shard.mark);
    this.#stored = undefined;
    this.#store.delete(this.#fullKey);
    shard.split?.mirrorDelete(this.#store, ItemKind.record, key);
    if (expiresAt !== 0) this.#store.delete(expiryKey(shard.expiryHead, expiresAt, key));
  }
}
