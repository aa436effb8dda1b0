import { DecodeError, EMPTY_BYTES, Reader, Writer } from '@flotilla/base';
import { limits } from '../limits.ts';
import { namesWholeGroup } from './group-digest.ts';
import { shardField } from './placement.ts';
import { type RangeValidation, readValidation, writeValidation } from './scan-stamps.ts';

/**
 * Body of a `read` frame:
 *
 *   request u32 · gid u32 · level u8 · maxAge ms u32 · time left ms u32 · count u16 · reads
 *
 * and one read: kind u8 · shard u16 · epoch u32, then for a read of one key: key bytes16; for a scan of one shard: from
 * bytes16 · hasEnd u8 · to bytes16 · reverse u8 · limit u16 · bytes u32. A scan continues after the last key
 * of its page: forward from that key + 0x00, reverse up to that key exclusive.
 *
 * A scan can merge several shards of the group into one page. Its kind then has the bit
 * `MERGED`, and it ends with the further shards as bytes16: (shard u16 · epoch u32)…
 * For a store with the capability `groupScans`, a digest of all shards of the group can replace that list.
 *
 * With the capability `scanStamps`, the kind of a merged scan can also have the bit `WANTS_STAMP` or `VALIDATES`. The latter
 * appends a validation. With the capability `intentWaits`, it can have the bit `REPORTS_LOCKS`.
 *
 * A mapped scan is encoded as a scan of one shard, followed by guard bytes16 · record prefix bytes16.
 */

const MERGED = 0x80;
const WANTS_STAMP = 0x40;
const VALIDATES = 0x20;
const REPORTS_LOCKS = 0x10;
const MERGE_FLAGS = MERGED | WANTS_STAMP | VALIDATES | REPORTS_LOCKS;
const OTHER_SHARD_BYTES = 6;

export const ReadKind = {
  get: 1,
  scan: 2,
  /** A scan whose records have their TTLs but empty values. */
  scanKeys: 3,
  /** A scan whose records have their TTLs and values. */
  scanWithTtl: 4,
  /** A get that does not fetch a cold value. */
  peek: 5,
  /** Like `scanKeys`, but each value is the record's expiry time as a u53, or 0. Since format 4. */
  scanExpiries: 6,
  /** A peek that answers for every record as for a cold one. Since format 4. */
  exists: 7,
  /** Counts the records of one shard, in ascending order. It is encoded as a scan. Since format 4. */
  count: 8,
  /** A scan that returns the records that its values name. It needs the capability `mappedScans`. */
  scanMapped: 9,
  /** Like `scanKeys`, but each value is the length of the record's value as a u32. Stores of 0.8.0 reject it. */
  scanSizes: 10,
} as const;
export type ReadKind = (typeof ReadKind)[keyof typeof ReadKind];

export function isKeyRead(kind: number): boolean {
  return kind === ReadKind.get || kind === ReadKind.peek || kind === ReadKind.exists;
}

export function isScanRead(kind: number): boolean {
  return (
    (kind >= ReadKind.scan && kind <= ReadKind.scanWithTtl) ||
    kind === ReadKind.scanExpiries ||
    kind === ReadKind.scanSizes
  );
}

export const ReadLevel = { linearizable: 0, follower: 1, stale: 2 } as const;
export type ReadLevel = (typeof ReadLevel)[keyof typeof ReadLevel];

export interface ReadHead {
  readonly request: number;
  readonly gid: number;
  readonly level: number;
  readonly maxAgeMs: number;
  readonly timeLeftMs: number;
  readonly count: number;
}

/** What a mapped scan reads besides its range. All keys must have the hash tag of the range. */
export interface Mapping {
  /** The key of a record that is returned with the page. */
  readonly guard: Uint8Array;
  /** The key of an entry's record is this prefix followed by the entry's value. */
  readonly recordPrefix: Uint8Array;
}

export interface Read {
  kind: ReadKind;
  shard: number;
  /** The depth of the shard, used only for encoding. A decoded `shard` includes it (see `shardField`). */
  depth?: number;
  epoch: number;
  /** Key of a get, inclusive start of a scan. */
  key: Uint8Array;
  hasEnd: boolean;
  /** Exclusive end of a scan, with `hasEnd`. */
  to: Uint8Array;
  reverse: boolean;
  limit: number;
  bytesMax: number;
  /** The further shards of a merged scan, from {@link encodeOtherShards}, or the digest of a whole group. */
  otherShards?: Uint8Array | undefined;
  /** The page of a merged scan must reflect one instant, and carry its stamp. */
  wantsStamp?: boolean | undefined;
  /** A merged scan validates its range instead of returning a page. */
  validation?: RangeValidation | undefined;
  /** A merged scan that meets an intent is answered `notReady` instead of `notMerged`. */
  reportsLocks?: boolean | undefined;
  /** Set exactly for a mapped scan. */
  mapping?: Mapping | undefined;
}

export function encodeOtherShards(shards: readonly Pick<Read, 'shard' | 'depth' | 'epoch'>[]): Uint8Array {
  const out = new Writer(OTHER_SHARD_BYTES * shards.length);
  for (const each of shards) {
    out.u16(shardField(each));
    out.u32(each.epoch);
  }
  return out.take();
}

/** Tests the shards that a decoded read lists, in order, until one fails. */
export function everyShard(read: Read, test: (shard: number, epoch: number) => boolean): boolean {
  if (!test(read.shard, read.epoch)) return false;
  for (const from = new Reader(read.otherShards ?? EMPTY_BYTES); from.remaining > 0;) {
    if (!test(from.u16(), from.u32())) return false;
  }
  return true;
}

export function emptyRead(): Read {
  return {
    kind: ReadKind.get,
    shard: 0,
    epoch: 0,
    key: EMPTY_BYTES,
    hasEnd: false,
    to: EMPTY_BYTES,
    reverse: false,
    limit: 0,
    bytesMax: 0,
    otherShards: undefined,
    wantsStamp: undefined,
    validation: undefined,
    reportsLocks: undefined,
    mapping: undefined,
  };
}

export function writeReadHead(out: Writer, head: ReadHead): void {
  out.u32(head.request);
  out.u32(head.gid);
  out.u8(head.level);
  out.u32(head.maxAgeMs);
  out.u32(head.timeLeftMs);
  out.u16(head.count);
}

export function readReadHead(from: Reader): ReadHead {
  return {
    request: from.u32(),
    gid: from.u32(),
    level: from.u8(),
    maxAgeMs: from.u32(),
    timeLeftMs: from.u32(),
    count: from.u16(),
  };
}

function mergeFlags({ wantsStamp, validation, reportsLocks }: Read): number {
  return (
    MERGED |
    (wantsStamp === true ? WANTS_STAMP : 0) |
    (validation === undefined ? 0 : VALIDATES) |
    (reportsLocks === true ? REPORTS_LOCKS : 0)
  );
}

export function writeRead(out: Writer, read: Read): void {
  out.u8(read.otherShards === undefined ? read.kind : read.kind | mergeFlags(read));
  out.u16(shardField(read));
  out.u32(read.epoch);
  out.bytes16(read.key);
  if (isKeyRead(read.kind)) return;
  out.bool(read.hasEnd);
  out.bytes16(read.to);
  out.bool(read.reverse);
  out.u16(read.limit);
  out.u32(read.bytesMax);
  if (read.mapping !== undefined) {
    out.bytes16(read.mapping.guard);
    out.bytes16(read.mapping.recordPrefix);
  }
  if (read.otherShards === undefined) return;
  out.bytes16(read.otherShards);
  if (read.validation !== undefined) writeValidation(out, read.validation);
}

/** Decodes the next read into `read`. Throws `DecodeError` if it is malformed or exceeds a limit. */
export function readRead(from: Reader, read: Read): void {
  const kind = from.u8();
  read.kind = ((kind & MERGED) === 0 ? kind : kind & ~MERGE_FLAGS) as ReadKind;
  read.otherShards = undefined;
  read.wantsStamp = undefined;
  read.validation = undefined;
  read.reportsLocks = undefined;
  read.mapping = undefined;
  read.shard = from.u16();
  read.epoch = from.u32();
  read.key = from.bytes16(limits.keyBytes + 1);
  if (isKeyRead(kind)) return;
  // An unknown kind has an unknown length, so it cannot be skipped.
  if (!isScanRead(read.kind) && kind !== ReadKind.count && kind !== ReadKind.scanMapped)
    throw new DecodeError(`unknown read kind ${kind}`);
  read.hasEnd = from.bool();
  read.to = from.bytes16(limits.keyBytes + 1);
  read.reverse = from.bool();
  read.limit = from.u16();
  read.bytesMax = from.u32();
  if (kind === ReadKind.count && read.reverse) throw new DecodeError('a count cannot be reversed');
  if (kind === ReadKind.scanMapped) {
    if (read.limit === 0 || read.limit > limits.mappedScanEntries)
      throw new DecodeError(`a mapped scan cannot have the limit ${read.limit}`);
    read.mapping = { guard: from.bytes16(limits.keyBytes), recordPrefix: from.bytes16(limits.keyBytes) };
  }
  if (kind === read.kind) return;
  read.otherShards = from.bytes16(OTHER_SHARD_BYTES * (limits.mergedScanShards - 1));
  if (read.otherShards.length % OTHER_SHARD_BYTES !== 0 && !namesWholeGroup(read))
    throw new DecodeError(`a list of shards cannot have ${read.otherShards.length} bytes`);
  if ((kind & WANTS_STAMP) !== 0) read.wantsStamp = true;
  if ((kind & REPORTS_LOCKS) !== 0) read.reportsLocks = true;
  if ((kind & VALIDATES) !== 0) read.validation = readValidation(from);
}
