import { assert, EMPTY_BYTES, equalBytes, putU32, u32At, type Writer } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import { type Digest, limits, OBJECT_ID_BYTES } from '@flotilla/wire';
import { HASH_BYTES, matchesHash, storedHashHi, storedHashLo } from '../items/item-codec.ts';
import {
  encodeRecord,
  IS_COLD,
  IS_COMPRESSED,
  isCold,
  isCompressed,
  recordCreateVersion,
  recordExpiresAt,
  recordValue,
  recordValueBytes,
  recordVersion,
  stubBytes,
  valueAt,
} from '../records/record-format.ts';

/**
 * A stub is a record whose value is in an object. In place of the value it has:
 *
 *   value length u32 · offset u32 · object ID 16 bytes · [compressed length u32] · checksum u64
 *
 * It keeps the item hash of the whole record, so digests do not change, and that hash verifies a fetched value. The checksum
 * protects the stub itself: it is the hash of the key and the bytes before it, XOR the item hash.
 */
const OFFSET_AT = 4;
const OBJECT_AT = 8;
const COMPRESSED_LENGTH_AT = OBJECT_AT + OBJECT_ID_BYTES;

/** Where a value is stored. It borrows no bytes. */
export interface ColdValue {
  readonly key: Uint8Array;
  readonly object: string;
  readonly offset: number;
  /** The length before any compression. */
  readonly length: number;
  /** Undefined if the value is stored raw. */
  readonly compressedLength?: number | undefined;
  /** The item hash of the record. */
  readonly hash: Digest;
  readonly stub: Uint8Array;
}

/** A range of a reply that holds zeros. The store must overwrite it with the verified value, or discard the reply. */
export interface ColdHole {
  /** The offset in the writer. */
  readonly at: number;
  readonly value: ColdValue;
}

export function itemHashOf(stored: Uint8Array): Digest {
  return { hi: storedHashHi(stored), lo: storedHashLo(stored) };
}

export function hasItemHash(stored: Uint8Array, { hi, lo }: Digest): boolean {
  return storedHashHi(stored) === hi && storedHashLo(stored) === lo;
}

/** Returns a new stub for a record, which may itself be a stub. */
export function encodeStub(
  hasher: Hasher,
  key: Uint8Array,
  record: Uint8Array,
  object: string,
  offset: number,
  compressedLength: number | undefined,
): Uint8Array {
  const at = valueAt(record);
  const flags =
    ((record[0] as number) & ~IS_COMPRESSED) | IS_COLD | (compressedLength === undefined ? 0 : IS_COMPRESSED);
  const item = new Uint8Array(key.length + at + stubBytes(flags) + HASH_BYTES);
  const stub = item.subarray(key.length);
  item.set(key);
  stub.set(record.subarray(0, at));
  stub[0] = flags;
  putU32(stub, at, recordValueBytes(record));
  putU32(stub, at + OFFSET_AT, offset);
  stub.set(Uint8Array.fromHex(object), at + OBJECT_AT);
  if (compressedLength !== undefined) putU32(stub, at + COMPRESSED_LENGTH_AT, compressedLength);
  stub.set(record.subarray(record.length - HASH_BYTES), at + stubBytes(flags));
  const checksumAt = item.length - 2 * HASH_BYTES;
  const { hi, lo } = checksumOf(hasher, item);
  putU32(item, checksumAt, lo);
  putU32(item, checksumAt + 4, hi);
  return stub;
}

function checksumOf(hasher: Hasher, item: Uint8Array): Digest {
  hasher.hash(item.subarray(0, item.length - 2 * HASH_BYTES));
  return { hi: (hasher.high ^ storedHashHi(item)) >>> 0, lo: (hasher.low ^ storedHashLo(item)) >>> 0 };
}

/** Like `matchesHash`, for a key followed by a record or a stub. */
export function isIntactRecord(hasher: Hasher, item: Uint8Array, keyBytes: number): boolean {
  if (((item[keyBytes] as number) & IS_COLD) === 0) return matchesHash(hasher, item);
  return hasItemHash(item.subarray(0, item.length - HASH_BYTES), checksumOf(hasher, item));
}

/** Adjacent stubs mostly name the same object, and building its ID would be most of what a scan allocates for each. */
let lastObject = { bytes: EMPTY_BYTES, id: '' };

function objectIdOf(bytes: Uint8Array): string {
  if (!equalBytes(bytes, lastObject.bytes)) lastObject = { bytes: new Uint8Array(bytes), id: bytes.toHex() };
  return lastObject.id;
}

export function coldValueOf(key: Uint8Array, stub: Uint8Array): ColdValue {
  const at = valueAt(stub);
  return {
    key: new Uint8Array(key),
    object: objectIdOf(stub.subarray(at + OBJECT_AT, at + OBJECT_AT + OBJECT_ID_BYTES)),
    offset: u32At(stub, at + OFFSET_AT),
    length: recordValueBytes(stub),
    compressedLength: isCompressed(stub) ? u32At(stub, at + COMPRESSED_LENGTH_AT) : undefined,
    hash: itemHashOf(stub),
    stub: new Uint8Array(stub),
  };
}

/** Returns the record that the stub replaced, which is valid until the next encoding, or undefined if `value` is not its value. */
export function recalledRecord(
  hasher: Hasher,
  key: Uint8Array,
  stub: Uint8Array,
  value: Uint8Array,
): Uint8Array | undefined {
  if (value.length !== recordValueBytes(stub)) return undefined;
  const record = encodeRecord(
    hasher,
    key,
    recordVersion(stub),
    recordCreateVersion(stub),
    recordExpiresAt(stub),
    value.subarray(0, 0),
    value,
  );
  return hasItemHash(record, itemHashOf(stub)) ? record : undefined;
}

/** Whether fetched bytes, after any decompression, are the value. */
export function isColdValue(hasher: Hasher, { key, stub }: ColdValue, value: Uint8Array): boolean {
  return recalledRecord(hasher, key, stub, value) !== undefined;
}

let zeros: Uint8Array | undefined;

/** Zeros in the length of a stub's value. They are shared, and must not be changed. */
export function placeholderOf(stub: Uint8Array): Uint8Array {
  zeros ??= new Uint8Array(limits.valueBytes);
  return zeros.subarray(0, recordValueBytes(stub));
}

/** If `record` is a stub, notes that `out` ends with its placeholder. */
export function noteHole(
  holes: ColdHole[] | undefined,
  out: Writer,
  key: Uint8Array,
  record: Uint8Array,
): void {
  if (!isCold(record)) return;
  assert(holes !== undefined, 'a reader that cannot fetch cold values has met one');
  holes.push({ at: out.length - recordValueBytes(record), value: coldValueOf(key, record) });
}

/** The value of a record, or the placeholder of a stub. After writing it, call `noteHole`. */
export function valueOrPlaceholder(record: Uint8Array): Uint8Array {
  return isCold(record) ? placeholderOf(record) : recordValue(record);
}
