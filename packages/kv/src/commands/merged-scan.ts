import { compareBytes, keyAfter, must, Scratch, Writer } from '@flotilla/base';
import { type ScanOptions, type StateView, VALUE_HEAD_BYTES } from '@flotilla/ports';
import { beginPage, endPage, limits, type Read, ReadKind } from '@flotilla/wire';
import { getU32 } from '../records/fields.ts';
import { kindPrefixEnd } from '../records/keys.ts';
import { isExpired, recordExpiresAt, recordValueBytes } from '../records/record-format.ts';
import type { Shard } from '../shards/shard.ts';
import {
  cutoffOf,
  EXPIRED_MAX,
  noteExpired,
  PAGE_RECORD_BYTES,
  pageLimits,
  type ReadContext,
  returnsValues,
  scannedSpan,
  writeScanned,
} from './shard-reads.ts';

/** Stored bytes, expired records included, after which a merge reads no further record. */
const READ_BYTES_MAX = 3 * limits.scanPageBytes;
const BUFFER_BYTES = 524_288;
const ITEM_HEAD_BYTES = 12;

/**
 * The records that the current merge has read: key length u32 · record length u32 · unread u32 · stored key · stored
 * record. Of a large record there is only the head, and `unread` is the length of its value. Merges do not overlap, so all groups share it.
 */
let buffer = new Writer(BUFFER_BYTES);

const fromScratch = new Scratch();
const toScratch = new Scratch();

/** One shard of a merge. Its unmerged records lie in the buffer from `at` to `end`. */
interface Source {
  readonly shard: Shard;
  at: number;
  end: number;
  /** The last record that was read from the shard, or -1 if it has no more in the range. */
  last: number;
  /** Records to read next time. */
  batch: number;
}

/**
 * Merges the records of several serving shards into one page (decision 81). It reads a few records from each shard,
 * and more from a shard whenever those have been merged.
 */
export class MergedScan {
  readonly #store: StateView;
  readonly #read: Read;
  readonly #timeOf: (shard: Shard) => number;
  readonly #context: ReadContext | undefined;
  readonly #options: ScanOptions;
  /** Sources with unmerged records, as a binary heap in scan order. */
  readonly #heap: Source[] = [];
  /** Bytes of a stored key before the record's own key. */
  #nameAt = 0;
  /** Leading bytes that all keys of the range have in common. */
  readonly #sharedBytes: number;
  #batchBytes = 0;
  #readBytes = 0;
  #expired = 0;
  /** A limit or a lock has ended the reading. */
  #isStopped = false;
  /** The state of `#fill`, kept here so that all calls share one visitor. */
  #source: Source | undefined;
  #now = 0;
  #wanted = 0;
  #wantedBytes = 0;

  constructor(
    store: StateView,
    read: Read,
    timeOf: (shard: Shard) => number,
    context: ReadContext | undefined,
  ) {
    this.#store = store;
    this.#read = read;
    this.#timeOf = timeOf;
    this.#context = context;
    this.#options = { reverse: read.reverse, isLazy: true };
    this.#sharedBytes = read.hasEnd ? commonPrefixBytes(read.key, read.to) : 0;
  }

  /**
   * Writes the page. Returns false if it meets a lock, or if it would read too much before its first record; the caller
   * must then discard the output.
   */
  run(shards: readonly Shard[], out: Writer): boolean {
    const read = this.#read;
    const countAt = beginPage(out, read.kind !== ReadKind.scan);
    if (read.hasEnd && compareBytes(read.key, read.to) >= 0) {
      endPage(out, countAt, 0, false);
      return true;
    }
    try {
      return this.#open(shards) && this.#merge(shards, out, countAt);
    } finally {
      if (buffer.bytes.length > BUFFER_BYTES) buffer = new Writer(BUFFER_BYTES);
      buffer.reset();
    }
  }

  #open(shards: readonly Shard[]): boolean {
    const { countMax, bytesMax } = pageLimits(this.#read);
    const batch = Math.ceil(countMax / shards.length) + 1;
    this.#batchBytes = bytesMax / shards.length;
    for (const shard of shards) {
      this.#nameAt = shard.recordHead.length;
      const source = { shard, at: 0, end: 0, last: -1, batch };
      this.#fill(source, countMax);
      if (this.#isStopped) return false;
      if (source.at < source.end) this.#heap.push(source);
    }
    for (let at = (this.#heap.length >> 1) - 1; at >= 0; at--) this.#sink(at);
    return true;
  }

  #merge(shards: readonly Shard[], out: Writer, countAt: number): boolean {
    const read = this.#read;
    const heap = this.#heap;
    const { countMax, bytesMax } = pageLimits(read);
    const clockMs = this.#context?.clock() ?? 0;
    let count = 0;
    let bytes = 0;
    let lastName: Uint8Array | undefined;
    for (let source = heap[0]; source !== undefined; source = heap[0]) {
      const keyAt = source.at + ITEM_HEAD_BYTES;
      const recordAt = keyAt + getU32(buffer.bytes, source.at);
      const end = recordAt + getU32(buffer.bytes, source.at + 4);
      const name = buffer.bytes.subarray(keyAt + this.#nameAt, recordAt);
      const buffered = buffer.bytes.subarray(recordAt, end);
      const unread = getU32(buffer.bytes, source.at + 8);
      const wanted = returnsValues(read) ? unread : 0;
      const size = PAGE_RECORD_BYTES + name.length + (unread > 0 ? wanted : recordValueBytes(buffered));
      if (count === countMax || (count > 0 && bytes + size > bytesMax)) break;
      const record = wanted > 0 ? must(this.#store.get(keyOf(source.at)), 'a scanned record') : buffered;
      const before = out.length;
      writeScanned(
        out,
        read,
        name,
        record,
        Math.max(this.#timeOf(source.shard), clockMs),
        this.#context?.holes,
      );
      if (this.#context?.isDryRun !== true) source.shard.trafficBytes += out.length - before;
      count++;
      bytes += size;
      lastName = name;
      source.at = end;
      if (end === source.end && source.last >= 0) {
        if (count === countMax) break;
        this.#fill(source, countMax - count);
        if (this.#isStopped) break;
      }
      if (source.at === source.end) {
        const moved = heap.pop() as Source;
        if (moved === source) break;
        heap[0] = moved;
      }
      this.#sink(0);
    }
    const more = heap.length > 0;
    endPage(out, countAt, count, more);
    return !this.#isLocked(shards, more ? lastName : undefined);
  }

  /** Reads the next records of a source that has none left in the buffer. */
  #fill(source: Source, countMax: number): void {
    const read = this.#read;
    const head = source.shard.recordHead;
    const last = source.last < 0 ? undefined : keyOf(source.last);
    const from = last === undefined || read.reverse ? bound(fromScratch, head, read.key) : keyAfter(last);
    const end = read.hasEnd ? bound(toScratch, head, read.to) : kindPrefixEnd(head);
    const to = last !== undefined && read.reverse ? last : end;
    this.#source = source;
    this.#now = this.#timeOf(source.shard);
    this.#wanted = Math.min(source.batch, countMax);
    this.#wantedBytes = this.#batchBytes;
    source.batch *= 2;
    source.last = -1;
    source.at = buffer.length;
    this.#store.scan(from, to, this.#visit, this.#options);
    source.end = buffer.length;
  }

  readonly #visit = (key: Uint8Array, stored: Uint8Array, readWhole?: () => Uint8Array): boolean => {
    const record = readWhole === undefined ? stored : stored.subarray(0, VALUE_HEAD_BYTES);
    const unread = readWhole === undefined ? 0 : recordValueBytes(stored);
    const source = this.#source as Source;
    this.#readBytes += key.length + record.length;
    this.#isStopped = this.#readBytes > READ_BYTES_MAX;
    if (this.#isStopped) return false;
    const expiresAt = recordExpiresAt(record);
    if (isExpired(expiresAt, cutoffOf(this.#context, this.#now))) {
      const locks = this.#context?.isStale === true ? undefined : source.shard.transactions;
      this.#isStopped =
        ++this.#expired > EXPIRED_MAX || locks?.holdsExpiry(key.subarray(this.#nameAt), expiresAt) === true;
      if (!this.#isStopped) noteExpired(this.#context, expiresAt, this.#now);
      return !this.#isStopped;
    }
    const at = buffer.length;
    buffer.u32(key.length);
    buffer.u32(record.length);
    buffer.u32(unread);
    buffer.raw(key);
    buffer.raw(record);
    this.#wantedBytes -= buffer.length - at + (returnsValues(this.#read) ? unread : 0);
    if (--this.#wanted > 0 && this.#wantedBytes > 0) return true;
    source.last = at;
    return false;
  };

  /** Whether a transaction is about to write a key that the page reports on, in any of the shards. */
  #isLocked(shards: readonly Shard[], lastName: Uint8Array | undefined): boolean {
    const read = this.#read;
    if (this.#context?.isStale === true) return false;
    const locking = shards.filter(({ transactions }) => transactions?.isUncontended === false);
    if (locking.length === 0) return false;
    const span = scannedSpan(read, lastName === undefined || read.reverse ? lastName : keyAfter(lastName));
    return locking.some(({ transactions }) => transactions?.isLocked(span, false));
  }

  #isBefore(left: Source, right: Source): boolean {
    const { bytes } = buffer;
    const leftBytes = getU32(bytes, left.at);
    const rightBytes = getU32(bytes, right.at);
    const leftAt = left.at + ITEM_HEAD_BYTES;
    const rightAt = right.at + ITEM_HEAD_BYTES;
    const shorter = Math.min(leftBytes, rightBytes);
    let at = this.#nameAt + this.#sharedBytes;
    while (at < shorter && bytes[leftAt + at] === bytes[rightAt + at]) at++;
    const order =
      at < shorter
        ? (bytes[leftAt + at] as number) - (bytes[rightAt + at] as number)
        : leftBytes - rightBytes;
    return this.#read.reverse ? order > 0 : order < 0;
  }

  #sink(from: number): void {
    const heap = this.#heap;
    const moving = heap[from] as Source;
    let at = from;
    for (let child = 2 * at + 1; child < heap.length; child = 2 * at + 1) {
      if (child + 1 < heap.length && this.#isBefore(heap[child + 1] as Source, heap[child] as Source))
        child++;
      if (!this.#isBefore(heap[child] as Source, moving)) break;
      heap[at] = heap[child] as Source;
      at = child;
    }
    heap[at] = moving;
  }
}

/** The stored key of `name`, valid until the scratch space is used again. */
function bound(scratch: Scratch, head: Uint8Array, name: Uint8Array): Uint8Array {
  const key = scratch.take(head.length + name.length);
  key.set(head);
  key.set(name, head.length);
  return key;
}

function commonPrefixBytes(left: Uint8Array, right: Uint8Array): number {
  let length = 0;
  while (length < left.length && left[length] === right[length]) length++;
  return length;
}

function keyOf(item: number): Uint8Array {
  const at = item + ITEM_HEAD_BYTES;
  return buffer.bytes.subarray(at, at + getU32(buffer.bytes, item));
}
