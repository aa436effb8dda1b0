import { compareBytes, EMPTY_BYTES, Writer } from '@flotilla/base';
import type { StateView } from '@flotilla/ports';
import {
  beginPage,
  endPage,
  limits,
  type Read,
  ReadKind,
  Status,
  writeColdRecord,
  writeGap,
  writeNotReady,
  writePageRecord,
  writeRecord,
  writeRefused,
  writeStatus,
} from '@flotilla/wire';
import { keyUnder, kindPrefixEnd } from '../records/keys.ts';
import {
  isCold,
  isExpired,
  recordCreateVersion,
  recordExpiresAt,
  recordValueBytes,
  recordVersion,
} from '../records/record-format.ts';
import type { RecordTable } from '../records/record-table.ts';
import type { Shard } from '../shards/shard.ts';
import { type ColdHole, noteHole, valueOrPlaceholder } from '../tiering/stub.ts';
import { type Intent, latestIntent, type ShardTransactions } from '../transactions/shard-transactions.ts';
import { keySpan, rangeSpan, type Span } from '../transactions/spans.ts';

/** Overhead of a record in a page, excluding key and value. */
export const PAGE_RECORD_BYTES = 22;

/** Maximum expired records that one scan skips: a few milliseconds of work. */
export const EXPIRED_MAX = 4_096;
/** Maximum bytes of expired records skipped. At least one record is skipped, so that scans make progress. */
const EXPIRED_BYTES_MAX = 4_194_304;

/** A serving shard, or a copy that a snapshot has pinned. */
export type ScannedCopy = Pick<Shard, 'recordHead'> & Partial<Pick<Shard, 'transactions'>>;

export interface ReadContext {
  /** The current log time, from which remaining TTLs are counted: the time of an idle shard stands still. */
  readonly clock: () => number;
  /** A stale read ignores the locks of transactions. */
  readonly isStale: boolean;
  /** The results serve only to prefetch, and do not count as traffic. */
  readonly isDryRun?: boolean;
  /** The work left for reading the range cache. The store bounds only the work that a dry run does on its view. */
  readonly cacheBudget?: { bytes: number };
  /** Decides which records have expired for the read. Without it, records expire by log time alone. */
  readonly expiry?: ReadExpiry;
  /** Receives the places in the output that await cold values. Required if the group may have any. */
  readonly holes?: ColdHole[];
  /** Without it, every read is complete after one call. */
  readonly steps?: ScanSteps;
  /** Receives one intent for each read that has no result because it met any. */
  intents?: Intent[] | undefined;
}

/** Lets the caller of a read divide a merge into steps. */
export interface ScanSteps {
  /** Whether to end this step. A paused merge holds `heldBytes` of memory. */
  shouldPause(heldBytes: number): boolean;
  /** Set while a read is incomplete. The caller must then repeat it, with the same arguments, before any other. */
  paused: PausedScan | undefined;
}

interface PausedScan {
  readonly page: { readonly begin: number };
  readonly shards: readonly Shard[];
  run(steps: ScanSteps | undefined): boolean;
}

/**
 * Lets reads omit records that have expired on the leader's clock, but not yet by log time. The caller must discard
 * their results until log time has reached `awaited`: a leader with a slower clock would serve those records again.
 */
interface ReadExpiry {
  /** The leader's time, taken after the reads began. */
  readonly cutoff: number;
  /** The latest expiry time among those records; 0 if the reads met none. */
  awaited: number;
}

/** The time by which records have expired for a read of a shard with log time `now`. */
export function cutoffOf(context: ReadContext | undefined, now: number): number {
  return Math.max(now, context?.expiry?.cutoff ?? 0);
}

/** Notes that a read omits an expired record of a shard with log time `now`. */
export function noteExpired(context: ReadContext | undefined, expiresAt: number, now: number): void {
  const expiry = context?.expiry;
  if (expiry !== undefined && expiresAt > now) expiry.awaited = Math.max(expiry.awaited, expiresAt);
}

/** Notes the intents that have blocked one read. */
export function noteBlocked(context: ReadContext | undefined, holders: readonly Intent[] = []): void {
  const intent = latestIntent(holders);
  if (context === undefined || intent === undefined) return;
  context.intents ??= [];
  context.intents.push(intent);
}

/** The locks that a read must respect, or undefined if there are none. */
export function locksOf(
  { transactions }: ScannedCopy,
  context: ReadContext | undefined,
): ShardTransactions | undefined {
  return transactions?.isUncontended === false && context?.isStale !== true ? transactions : undefined;
}

/** Executes a get on a serving shard at shard time `now`. */
export function executeGet(
  records: RecordTable,
  shard: Shard,
  read: Read,
  now: number,
  context: ReadContext | undefined,
  out: Writer,
): void {
  const locks = locksOf(shard, context);
  if (read.key.length === 0 || read.key.length > limits.keyBytes) {
    writeRefused(out, `a key of ${read.key.length} bytes (1 to ${limits.keyBytes} are allowed)`);
    return;
  }
  const omitsValue = read.kind === ReadKind.exists;
  records.find(shard, read.key, now, omitsValue);
  // Computing the cutoff allocates, so only a record with a TTL pays for it.
  if (records.expiresAt !== 0 && isExpired(records.expiresAt, cutoffOf(context, now)))
    records.find(shard, read.key, cutoffOf(context, now), omitsValue);
  const isHeld = records.isExpired && locks?.holdsExpiry(read.key, records.storedExpiresAt) === true;
  if (isHeld || locks?.blocks(keySpan(read.key), false, now) === true) {
    noteBlocked(context, locks?.holders([keySpan(read.key)], []));
    writeLocked(out);
  } else if (records.version === 0) {
    noteExpired(context, records.storedExpiresAt, now);
    writeStatus(out, Status.absent);
  } else if (omitsValue || (read.kind === ReadKind.peek && isCold(records.stored))) {
    writeColdRecord(out, records.version, records.createVersion, recordValueBytes(records.stored));
  } else {
    writeRecord(out, records.version, records.createVersion, valueOrPlaceholder(records.stored));
    noteHole(context?.holes, out, read.key, records.stored);
  }
}

/**
 * Writes one page of a scan. A page ends before the first visible record that would exceed a limit; the first record
 * always fits. A scan that finds only a long run of expired records returns the position reached, to avoid blocking
 * the event loop.
 */
export function executeScan(
  store: StateView,
  shard: ScannedCopy,
  read: Read,
  now: number,
  context: ReadContext | undefined,
  out: Writer,
): void {
  const locks = locksOf(shard, context);
  const head = shard.recordHead;
  const from = keyUnder(head, read.key);
  const to = read.hasEnd ? keyUnder(head, read.to) : kindPrefixEnd(head);
  const { countMax, bytesMax } = pageLimits(read);
  const clockMs = context?.clock() ?? 0;
  const cutoff = cutoffOf(context, now);
  const begin = out.length;
  const countAt = beginPage(out, read.kind !== ReadKind.scan);
  let expiredLeft = EXPIRED_MAX;
  let expiredBytes = 0;
  let gapEnd: Uint8Array | undefined;
  let count = 0;
  let bytes = 0;
  let more = false;
  let isLocked = false;
  /** The last key visited, while locks exist. */
  let reached: Uint8Array | undefined;
  if (compareBytes(from, to) < 0) {
    store.scan(
      from,
      to,
      (key, record, readWhole) => {
        const expiresAt = recordExpiresAt(record);
        if (locks !== undefined) reached = key.slice(head.length);
        if (isExpired(expiresAt, cutoff)) {
          isLocked = locks?.holdsExpiry(key.subarray(head.length), expiresAt) === true;
          if (isLocked) return false;
          noteExpired(context, expiresAt, now);
          if (expiredLeft-- > 0 && expiredBytes < EXPIRED_BYTES_MAX) {
            expiredBytes += record.length;
            return true;
          }
          if (count > 0) more = true;
          else gapEnd = key.slice(head.length);
          return false;
        }
        // Omitted values count too if they were read: the limit also bounds that work.
        const isUnread = readWhole !== undefined && !returnsValues(read);
        const size = PAGE_RECORD_BYTES + key.length - head.length + (isUnread ? 0 : recordValueBytes(record));
        if (count === countMax || (count > 0 && bytes + size > bytesMax)) {
          more = true;
          return false;
        }
        const scanned = isUnread || readWhole === undefined ? record : readWhole();
        writeScanned(out, read, key.subarray(head.length), scanned, Math.max(now, clockMs), context);
        count++;
        bytes += size;
        return true;
      },
      { reverse: read.reverse, isLazy: true },
    );
  }
  const stoppedAt = more || gapEnd !== undefined ? reached : undefined;
  if (
    isLocked ||
    (locks !== undefined &&
      compareBytes(from, to) < 0 &&
      locks.blocks(scannedSpan(read, stoppedAt), false, now))
  ) {
    discardFrom(out, begin, context);
    noteBlocked(context, locks?.holders([scannedSpan(read, stoppedAt)], []));
    writeLocked(out);
  } else if (gapEnd === undefined) {
    endPage(out, countAt, count, more);
  } else {
    out.length = begin;
    writeGap(out, gapEnd);
  }
}

/** Drops the output from `begin` on, with its holes. */
export function discardFrom(out: Writer, begin: number, context: ReadContext | undefined): void {
  out.length = begin;
  const holes = context?.holes;
  while (holes !== undefined && (holes.at(-1)?.at ?? -1) >= begin) holes.pop();
}

/** Returns the limits of a scan page. In a read, 0 means that the caller has no limit of its own. */
export function pageLimits({ limit, bytesMax }: Read): { countMax: number; bytesMax: number } {
  return {
    countMax: limit === 0 ? limits.scanPageRecords : Math.min(limit, limits.scanPageRecords),
    bytesMax: bytesMax === 0 ? limits.scanPageBytes : Math.min(bytesMax, limits.scanPageBytes),
  };
}

export function returnsValues({ kind }: Read): boolean {
  return kind === ReadKind.scan || kind === ReadKind.scanWithTtl;
}

function scannedValue(kind: ReadKind, record: Uint8Array, unread: number): Uint8Array {
  if (kind === ReadKind.scanKeys) return EMPTY_BYTES;
  if (kind === ReadKind.scanSizes) {
    const size = new Writer(4);
    size.u32(unread > 0 ? unread : recordValueBytes(record));
    return size.take();
  }
  if (kind !== ReadKind.scanExpiries) return valueOrPlaceholder(record);
  const time = new Writer(8);
  time.u53(recordExpiresAt(record));
  return time.take();
}

/**
 * Adds a stored record to a page. Its remaining TTL is counted from `nowMs`. The page of a dry run stays empty, because nobody reads it.
 * If the record is only a head, `unread` is the length of its value.
 */
export function writeScanned(
  out: Writer,
  read: Read,
  name: Uint8Array,
  record: Uint8Array,
  nowMs: number,
  context: ReadContext | undefined,
  unread = 0,
): void {
  if (context?.isDryRun === true) return;
  const { kind } = read;
  const value = scannedValue(kind, record, unread);
  writePageRecord(out, name, recordVersion(record), recordCreateVersion(record), value);
  if (returnsValues(read)) noteHole(context?.holes, out, name, record);
  if (kind === ReadKind.scan) return;
  const expiresAt = recordExpiresAt(record);
  out.u53(expiresAt === 0 ? 0 : Math.max(1, expiresAt - nowMs));
}

/** The keys that a page reports on, including the absent ones, which a transaction may be about to insert. */
export function scannedSpan({ key, to, hasEnd, reverse }: Read, stoppedAt: Uint8Array | undefined): Span {
  const end = hasEnd ? to : undefined;
  if (stoppedAt === undefined) return rangeSpan(key, end);
  return reverse ? rangeSpan(stoppedAt, end) : rangeSpan(key, stoppedAt);
}

export function writeLocked(out: Writer): void {
  writeNotReady(out, 'locked');
}
