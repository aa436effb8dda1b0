import { concatBytes, DecodeError, Reader } from '@flotilla/base';
import { RunLengthCompressor } from '@flotilla/transport';
import { gidOf, isHostRecord, KIND_AT, shardOf } from '../world/state-keys.ts';

/**
 * An independent reader of stored stubs.
 *
 *   record: flags u8 · version u53 · createVersion u53 · [expiresAt u53] · value · item hash u64
 *   stub:   in place of the value, length u32 · offset u32 · object ID · [compressed length u32] · checksum u64
 *   event:  revision, time, offset and createVersion, u53 each · key length u16 · key · [previous record bytes32] · …
 */
const [HAS_EXPIRY, IS_COLD, IS_COMPRESSED] = [1, 2, 4];
const EXPIRY_AT = 17;
const HASH_BYTES = 8;
const OBJECT_ID_BYTES = 16;
const EVENT_KEY_AT = 32;
/** A bit of an event's key length. */
const HAS_STUB = 0x4000;
/** Key kinds, and the type of a system item. */
const [RECORD, SYSTEM_ITEM, IMAGE, EVENT] = [1, 5, 6, 4];

const compressor = new RunLengthCompressor();

export interface Stub {
  readonly object: string;
  readonly offset: number;
  readonly length: number;
  readonly compressedLength?: number | undefined;
  readonly version: number;
}

/** The kinds of item that can hold a stub. An image is the former record that a backup keeps. */
export type StubHolder = 'record' | 'event' | 'image';

/** Every object that was ever stored, by ID. */
export type Uploads = ReadonlyMap<string, Uint8Array>;

/** Returns undefined if the key's item cannot hold a stub. */
export function holderOf(key: Uint8Array): StubHolder | undefined {
  const kind = key[KIND_AT];
  const isEvent = kind === SYSTEM_ITEM && key[KIND_AT + 1] === EVENT;
  if (kind !== RECORD && kind !== IMAGE && !isEvent) return undefined;
  const gid = gidOf(key);
  if (gid === undefined || isHostRecord(key) || shardOf(gid, key) === undefined) return undefined;
  if (isEvent) return 'event';
  return kind === RECORD ? 'record' : 'image';
}

export function isStub(record: Uint8Array): boolean {
  return ((record[0] as number) & IS_COLD) !== 0;
}

export function stubIn(holder: StubHolder, stored: Uint8Array): Stub | undefined {
  if (holder !== 'event') return isStub(stored) ? readStub(stored) : undefined;
  const from = new Reader(stored, EVENT_KEY_AT);
  const keyField = from.u16();
  if ((keyField & HAS_STUB) === 0) return undefined;
  from.skip(keyField & (HAS_STUB - 1));
  return readStub(from.bytes32(stored.length));
}

/** Returns the record that a stub stands for. A local record, or a stub whose value was never uploaded, is returned as it is. */
export function localRecord(record: Uint8Array, uploads: Uploads): Uint8Array {
  if (!isStub(record)) return record;
  const { object, offset, length, compressedLength } = readStub(record);
  const stored = uploads.get(object)?.subarray(offset, offset + (compressedLength ?? length));
  const value = stored === undefined || compressedLength === undefined ? stored : decompress(stored, length);
  if (value === undefined) return record;
  const local = concatBytes(record.subarray(0, valueAt(record)), value, record.subarray(-HASH_BYTES));
  local[0] = (record[0] as number) & ~(IS_COLD | IS_COMPRESSED);
  return local;
}

function decompress(stored: Uint8Array, length: number): Uint8Array | undefined {
  try {
    return compressor.decompress(stored, length);
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}

export function versionOf(record: Uint8Array): number {
  return new Reader(record, 1).u53();
}

function valueAt(record: Uint8Array): number {
  return ((record[0] as number) & HAS_EXPIRY) === 0 ? EXPIRY_AT : EXPIRY_AT + 8;
}

function readStub(record: Uint8Array): Stub {
  const from = new Reader(record, valueAt(record));
  const [length, offset] = [from.u32(), from.u32()];
  const object = from.raw(OBJECT_ID_BYTES).toHex();
  const compressedLength = ((record[0] as number) & IS_COMPRESSED) === 0 ? undefined : from.u32();
  return { length, offset, object, compressedLength, version: versionOf(record) };
}
