import {
  binaryText,
  compareBytes,
  EMPTY_BYTES,
  keyAfter,
  prefixEnd,
  Scratch,
  type Writer,
} from '@flotilla/base';
import type { StateView } from '@flotilla/ports';
import { limits, type Mapping, type Read, Status, writeStatus } from '@flotilla/wire';
import { writeMappedEntry, writeMappedRecord } from '@flotilla/wire/internal/mapped-page';
import {
  cutoffOf,
  discardFrom,
  locksOf,
  noteBlocked,
  pageLimits,
  type ReadContext,
  scannedSpan,
  writeLocked,
} from '../commands/shard-reads.ts';
import { keyUnder, kindPrefixEnd } from '../records/keys.ts';
import {
  isCold,
  isExpired,
  recordCreateVersion,
  recordExpiresAt,
  recordValue,
  recordValueBytes,
  recordVersion,
} from '../records/record-format.ts';
import type { Shard } from '../shards/shard.ts';
import { noteHole, valueOrPlaceholder } from '../tiering/stub.ts';
import type { ShardTransactions } from '../transactions/shard-transactions.ts';
import { keySpan, rangeSpan, type Span } from '../transactions/spans.ts';

const storedKey = new Scratch();

/**
 * Writes the entries of a range, the records that they name, and the guard, all from one state of a serving shard. The page
 * is whole, or the read is declined: if the page is too large, if an entry or a record has expired, or if an entry is cold
 * or names no valid key. The client then uses a transaction, so those rules exist only in gets and scans.
 */
export function executeMappedScan(
  store: StateView,
  shard: Shard,
  read: Read,
  now: number,
  context: ReadContext | undefined,
  out: Writer,
): void {
  const begin = out.length;
  const locks = locksOf(shard, context);
  const page = new PageWriter(store, shard.recordHead, read, cutoffOf(context, now), context, out);
  if (locks !== undefined) page.spans = [];
  const isWhole = page.write();
  const isLocked = locks !== undefined && awaitsLocks(locks, read, isWhole ? page.spans : [], now, context);
  if (isWhole && !isLocked) return;
  discardFrom(out, begin, context);
  if (isLocked) writeLocked(out);
  else writeStatus(out, Status.notMerged);
}

/**
 * Each attempt may meet a lock on another record. The page therefore waits as one operation, for a span that covers all
 * keys that it could read. It has a name of its own, because the success of another read must not end its protection.
 */
function awaitsLocks(
  locks: ShardTransactions,
  read: Read,
  spans: readonly Span[] | undefined,
  now: number,
  context: ReadContext | undefined,
): boolean {
  const { guard, recordPrefix } = read.mapping as Mapping;
  const holders = locks.holders(spans ?? [], []);
  const range = scannedSpan(read, undefined);
  const parts = [range, keySpan(guard), rangeSpan(recordPrefix, prefixEnd(recordPrefix))];
  const bounds = parts.flatMap(({ from, to }) => [from, to]).sort();
  const cover = { from: bounds[0] as string, to: bounds.at(-1) as string };
  const name = `m${read.reverse} ${read.limit} ${range.from} ${binaryText(read.to)}`;
  locks.reservations.noteAttempt(cover, false, holders.length > 0, now, name);
  noteBlocked(context, holders);
  return holders.length > 0;
}

/** Its methods return false if the read must be declined. */
class PageWriter {
  /** If set, it receives the keys that the page describes, including the absent ones. */
  spans: Span[] | undefined;
  readonly #store: StateView;
  readonly #head: Uint8Array;
  readonly #read: Read;
  readonly #cutoff: number;
  readonly #context: ReadContext | undefined;
  readonly #out: Writer;
  /** The length that the output must not exceed. */
  #endMax: number;
  /** The start and the end of each entry's value in the output. */
  readonly #names: number[] = [];

  constructor(
    store: StateView,
    head: Uint8Array,
    read: Read,
    cutoff: number,
    context: ReadContext | undefined,
    out: Writer,
  ) {
    this.#store = store;
    this.#head = head;
    this.#read = read;
    this.#cutoff = cutoff;
    this.#context = context;
    this.#out = out;
    this.#endMax = out.length + pageLimits(read).bytesMax;
  }

  write(): boolean {
    const out = this.#out;
    const names = this.#names;
    const { guard, recordPrefix } = this.#read.mapping as Mapping;
    out.u8(Status.mappedPage);
    const countAt = out.reserve(4);
    if (!this.#writeEntries(limits.keyBytes - recordPrefix.length)) return false;
    out.patchU32(countAt, names.length / 2);
    for (let at = 0; at < names.length; at += 2)
      if (!this.#writeRecord(recordPrefix, names[at] as number, names[at + 1] as number)) return false;
    return this.#writeRecord(guard, 0, 0);
  }

  #writeEntries(nameBytesMax: number): boolean {
    const head = this.#head;
    const read = this.#read;
    const out = this.#out;
    const names = this.#names;
    const from = keyUnder(head, read.key);
    const to = read.hasEnd ? keyUnder(head, read.to) : kindPrefixEnd(head);
    if (compareBytes(from, to) >= 0) return true;
    let isValid = true;
    let stoppedAt: Uint8Array | undefined;
    const visit = (key: Uint8Array, entry: Uint8Array, readWhole?: () => Uint8Array): boolean => {
      isValid = !this.#hasExpired(entry) && !isCold(entry) && recordValueBytes(entry) <= nameBytesMax;
      if (!isValid) return false;
      const entryKey = key.subarray(head.length);
      const name = recordValue(readWhole?.() ?? entry);
      writeMappedEntry(out, entryKey, name);
      if (names.push(out.length - name.length, out.length) < 2 * read.limit) return true;
      if (this.spans !== undefined) stoppedAt = read.reverse ? new Uint8Array(entryKey) : keyAfter(entryKey);
      return false;
    };
    this.#store.scan(from, to, visit, { reverse: read.reverse, isLazy: true });
    this.spans?.push(scannedSpan(read, stoppedAt));
    return isValid;
  }

  /** The key is `prefix`, followed by a part of the output. */
  #writeRecord(prefix: Uint8Array, nameFrom: number, nameTo: number): boolean {
    const head = this.#head;
    const out = this.#out;
    const key = storedKey.take(head.length + prefix.length + nameTo - nameFrom);
    key.set(head);
    key.set(prefix, head.length);
    for (let at = nameFrom; at < nameTo; at++) key[key.length - nameTo + at] = out.bytes[at] as number;
    this.spans?.push(keySpan(key.subarray(head.length)));
    const record = this.#store.get(key);
    if (record === undefined) {
      writeMappedRecord(out, 0, 0, EMPTY_BYTES);
    } else if (this.#hasExpired(record)) {
      return false;
    } else if (this.#context?.isDryRun === true) {
      this.#endMax -= recordValueBytes(record);
    } else {
      writeMappedRecord(out, recordVersion(record), recordCreateVersion(record), valueOrPlaceholder(record));
      if (isCold(record)) noteHole(this.#context?.holes, out, key.subarray(head.length), record);
    }
    return out.length <= this.#endMax;
  }

  #hasExpired(record: Uint8Array): boolean {
    return isExpired(recordExpiresAt(record), this.#cutoff);
  }
}
