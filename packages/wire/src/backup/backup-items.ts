import { DecodeError, type Reader, Writer } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import { limits, transactionLimits } from '../limits.ts';
import { DigestSum } from '../moves/digest-sum.ts';
import type { Digest } from '../moves/move-entries.ts';

/**
 * The contents of a backup, independent of the storage format. Stores send pages in this encoding, and backup files
 * contain them.
 *
 *   page:         record count u32 · records · system item count u32 · system items
 *   record:       flags u8 · key bytes16 · version u53 · create version u53 · [expires at u53] · [value bytes32]
 *   system item:  type u8 · ID bytes16 · revision u53 · payload bytes32
 */

export interface BackupRecord {
  readonly key: Uint8Array;
  readonly version: number;
  readonly createVersion: number;
  /** 0 if the record does not expire. */
  readonly expiresAt: number;
  /** Undefined if the record is unchanged since the base backup. */
  readonly value: Uint8Array | undefined;
}

/**
 * Part of an unfinished transaction. The ID is session · seq u64, big-endian; an intent and its decision have the
 * same ID.
 *
 *   payload of an intent:   prepared at u53 · the body of the prepare command
 *   payload of a decision:  attempt · participant shards u16
 */
export interface BackupSystemItem {
  readonly type: 'intent' | 'decision';
  readonly id: Uint8Array;
  readonly revision: number;
  readonly payload: Uint8Array;
}

/**
 * One page of a shard's records and system items. Either list may be empty. The pages of a shard list all its
 * records, in key order, before its system items.
 */
export interface BackupPage {
  readonly records: readonly BackupRecord[];
  readonly systemItems: readonly BackupSystemItem[];
}

/** A shard at the instant of a backup. */
export interface ShardMark {
  readonly shard: number;
  readonly revision: number;
  /** The shard's log time. */
  readonly time: number;
  /** Like the counts, it includes expired records that are still stored. */
  readonly recordDigest: Digest;
  readonly records: number;
  /** Keys and values, without overhead. */
  readonly bytes: number;
}

/** Limit on the records, and on the system items, of one page. */
const BACKUP_PAGE_ITEMS_MAX = 16_384;

const HAS_EXPIRY = 1;
const HAS_VALUE = 2;
const RECORD_BYTES_MIN = 19;
const SYSTEM_ITEM_BYTES_MIN = 15;
const PAYLOAD_BYTES_MAX = 8 + transactionLimits.commandBytes;
const systemItemTypes = { intent: 1, decision: 2 } as const;

export function writeBackupRecord(out: Writer, record: BackupRecord): void {
  const { expiresAt, value } = record;
  out.u8((expiresAt === 0 ? 0 : HAS_EXPIRY) | (value === undefined ? 0 : HAS_VALUE));
  out.bytes16(record.key);
  out.u53(record.version);
  out.u53(record.createVersion);
  if (expiresAt !== 0) out.u53(expiresAt);
  if (value !== undefined) out.bytes32(value);
}

export function writeBackupSystemItem(out: Writer, item: BackupSystemItem): void {
  out.u8(systemItemTypes[item.type]);
  out.bytes16(item.id);
  out.u53(item.revision);
  out.bytes32(item.payload);
}

export function writeBackupPage(out: Writer, page: BackupPage): void {
  out.u32(page.records.length);
  for (const record of page.records) writeBackupRecord(out, record);
  out.u32(page.systemItems.length);
  for (const item of page.systemItems) writeBackupSystemItem(out, item);
}

/** Keys, values and payloads are views of the reader's bytes. Throws `DecodeError` if the page is malformed. */
export function readBackupPage(from: Reader): BackupPage {
  const records: BackupRecord[] = [];
  for (let left = from.count(BACKUP_PAGE_ITEMS_MAX, RECORD_BYTES_MIN); left > 0; left--) {
    records.push(readRecord(from));
  }
  const systemItems: BackupSystemItem[] = [];
  for (let left = from.count(BACKUP_PAGE_ITEMS_MAX, SYSTEM_ITEM_BYTES_MIN); left > 0; left--) {
    systemItems.push(readSystemItem(from));
  }
  return { records, systemItems };
}

/** Returns the key of a page's first record, if it has one. The rest of the page may be missing. */
export function readFirstBackupKey(from: Reader): Uint8Array | undefined {
  if (from.u32() === 0) return undefined;
  from.u8();
  return from.bytes16(limits.keyBytes);
}

function readRecord(from: Reader): BackupRecord {
  const flags = from.u8();
  if (flags > (HAS_EXPIRY | HAS_VALUE)) throw new DecodeError(`unknown record flags ${flags}`, { flags });
  return {
    key: from.bytes16(limits.keyBytes),
    version: from.u53(),
    createVersion: from.u53(),
    expiresAt: (flags & HAS_EXPIRY) === 0 ? 0 : from.u53(),
    value: (flags & HAS_VALUE) === 0 ? undefined : from.bytes32(limits.valueBytes),
  };
}

function readSystemItem(from: Reader): BackupSystemItem {
  const type = from.u8();
  if (type !== systemItemTypes.intent && type !== systemItemTypes.decision) {
    throw new DecodeError(`unknown system item type ${type}`, { type });
  }
  return {
    type: type === systemItemTypes.intent ? 'intent' : 'decision',
    id: from.bytes16(limits.systemNameBytes),
    revision: from.u53(),
    payload: from.bytes32(PAYLOAD_BYTES_MAX),
  };
}

/** Recomputes the digest that a shard keeps of its records. */
export class RecordDigest {
  readonly #hasher: Hasher;
  readonly #sum = new DigestSum();
  readonly #item = new Writer();

  constructor(hasher: Hasher) {
    this.#hasher = hasher;
  }

  /** Adds a record, which must have its value. */
  add({ key, version, createVersion, expiresAt, value }: BackupRecord): void {
    if (value === undefined) throw new DecodeError('a record of the backup has no value');
    const item = this.#item;
    item.reset();
    item.raw(key);
    item.bool(expiresAt !== 0);
    item.u53(version);
    item.u53(createVersion);
    if (expiresAt !== 0) item.u53(expiresAt);
    item.raw(value);
    this.#hasher.hash(item.bytes.subarray(0, item.length));
    this.#sum.add(this.#hasher.high, this.#hasher.low);
  }

  value(): Digest {
    return this.#sum.value();
  }
}
