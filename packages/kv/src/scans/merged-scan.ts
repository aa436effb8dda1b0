import { commonPrefixBytes, keyAfter, Scratch, u32At, Writer } from '@flotilla/base';
import { type ScanOptions, VALUE_HEAD_BYTES } from '@flotilla/ports';
import { limits, type Read } from '@flotilla/wire';
import { returnsValues, type ScanSteps } from '../commands/shard-reads.ts';
import { kindPrefixEnd } from '../records/keys.ts';
import { recordValueBytes } from '../records/record-format.ts';
import type { Shard } from '../shards/shard.ts';
import type { MergedPage } from './merged-page.ts';

/** Stored bytes, expired records included, after which a merge reads no further record. */
const READ_BYTES_MAX = 3 * limits.scanPageBytes;
/** The limit applies once for this many shards, because a merge needs the first record of each. */
const SHARDS_PER_READ_LIMIT = 256;
/** Of a larger record, a merge copies only the head, even from a memtable. The first records of all shards then fit within the limit. */
const COPIED_BYTES_MAX = 8_192;
const FIRST_BUFFER_BYTES = 16_384;
const SPARE_BUFFER_BYTES_MAX = 524_288;
const SPARE_BUFFERS_MAX = 8;
const ITEM_HEAD_BYTES = 12;
/** The work between two chances to pause. */
const UNTIMED_SHARDS = 4;
const UNTIMED_RECORDS = 32;

const spareBuffers: Writer[] = [];

const fromScratch = new Scratch();
const toScratch = new Scratch();

/** One shard of a merge. Its unmerged records lie in the buffer from `at` to `end`. */
interface Source {
  readonly shard: Shard;
  at: number;
  end: number;
  /** The last record that was read from the shard, or -1 if it has no more in the range. */
  last: number;
  /** The most records to read next time. */
  batch: number;
  /** Its records in the page. */
  merged: number;
}

/**
 * Merges the stored records of several serving shards into one page (docs/internals/storage.md). It reads a few
 * records from each shard, and more from a shard whenever those have been merged. Entries may be applied between
 * its steps, as between pages.
 */
export class MergedScan {
  readonly page: MergedPage;
  readonly shards: readonly Shard[];
  readonly #read: Read;
  readonly #options: ScanOptions;
  /**
   * The records read so far: key length u32 · record length u32 · unread u32 · stored key · stored record. Of a large
   * record there is only the head, and `unread` is the length of its value.
   */
  readonly #buffer = spareBuffers.pop() ?? new Writer(FIRST_BUFFER_BYTES);
  /** Sources with unmerged records. Once all shards are open, it is a binary heap in scan order. */
  readonly #heap: Source[] = [];
  /** Bytes of a stored key before the record's own key. */
  readonly #nameAt: number;
  /** Leading bytes that all keys of the range have in common. */
  readonly #sharedBytes: number;
  readonly #batchBytes: number;
  #opened = 0;
  #merged = 0;
  #readBytesLeft: number;
  /** A limit or a lock has ended the reading. */
  #isStopped = false;
  /** The state of `#fill`, kept here so that all calls share one visitor. */
  #source: Source | undefined;
  #wanted = 0;
  #wantedBytes = 0;

  /** The range of the page must not be empty. */
  constructor(page: MergedPage, shards: readonly Shard[]) {
    const { read } = page;
    this.page = page;
    this.shards = shards;
    this.#read = read;
    this.#options = { reverse: read.reverse, isLazy: true };
    this.#nameAt = (shards[0] as Shard).recordHead.length;
    this.#sharedBytes = read.hasEnd ? commonPrefixBytes(read.key, read.to) : 0;
    this.#batchBytes = page.bytesLeft / shards.length;
    this.#readBytesLeft = READ_BYTES_MAX * Math.ceil(shards.length / SHARDS_PER_READ_LIMIT);
  }

  /** Continues the page, until it ends or `steps` pauses it. Returns false if the caller must discard the page. */
  run(steps: ScanSteps | undefined): boolean {
    const buffer = this.#buffer;
    while (this.#opened < this.shards.length ? this.#open() : this.#merge()) {
      // The capacity depends on earlier scans, and is at most twice the length unless the buffer is a spare one.
      if (steps?.shouldPause(FIRST_BUFFER_BYTES + 2 * buffer.length) !== true) continue;
      steps.paused = this;
      return true;
    }
    const isValid = this.page.end(this.#isStopped || this.#heap.length > 0);
    buffer.reset();
    if (buffer.bytes.length <= SPARE_BUFFER_BYTES_MAX && spareBuffers.length < SPARE_BUFFERS_MAX)
      spareBuffers.push(buffer);
    return isValid;
  }

  /** Reads the first records of the next shards. Returns whether the page goes on. */
  #open(): boolean {
    const { shards } = this;
    const batch = Math.ceil(this.page.countLeft / shards.length) + 1;
    for (const end = Math.min(this.#opened + UNTIMED_SHARDS, shards.length); this.#opened < end;) {
      const source = { shard: shards[this.#opened++] as Shard, at: 0, end: 0, last: -1, batch, merged: 0 };
      this.#fill(source, batch);
      if (this.#isStopped) return false;
      if (source.at < source.end) this.#heap.push(source);
    }
    if (this.#opened === shards.length)
      for (let at = (this.#heap.length >> 1) - 1; at >= 0; at--) this.#sink(at);
    return true;
  }

  /** Adds the next records to the page. Returns whether it goes on. */
  #merge(): boolean {
    const { page } = this;
    const heap = this.#heap;
    for (let left = UNTIMED_RECORDS; left > 0; left--) {
      const source = heap[0];
      if (source === undefined) return false;
      const { bytes } = this.#buffer;
      const keyAt = source.at + ITEM_HEAD_BYTES;
      const recordAt = keyAt + u32At(bytes, source.at);
      const end = recordAt + u32At(bytes, source.at + 4);
      const name = bytes.subarray(keyAt + this.#nameAt, recordAt);
      if (!page.add(source.shard, name, bytes.subarray(recordAt, end), u32At(bytes, source.at + 8)))
        return false;
      source.at = end;
      source.merged++;
      this.#merged++;
      if (end === source.end && source.last >= 0) {
        if (page.countLeft === 0) return false;
        // The shard is likely to supply the same share of the rest. One more record shows where that ends.
        this.#fill(source, Math.ceil((page.countLeft * source.merged) / this.#merged) + 1);
        if (this.#isStopped) return false;
      }
      if (source.at === source.end) {
        const moved = heap.pop() as Source;
        if (moved === source) return false;
        heap[0] = moved;
      }
      this.#sink(0);
    }
    return true;
  }

  /** Reads the next records of a source that has none left in the buffer. */
  #fill(source: Source, recordsMax: number): void {
    const buffer = this.#buffer;
    const read = this.#read;
    const head = source.shard.recordHead;
    const last = source.last < 0 ? undefined : keyOf(buffer, source.last);
    const from = last === undefined || read.reverse ? bound(fromScratch, head, read.key) : keyAfter(last);
    const end = read.hasEnd ? bound(toScratch, head, read.to) : kindPrefixEnd(head);
    const to = last !== undefined && read.reverse ? last : end;
    this.#source = source;
    this.#wanted = Math.min(source.batch, recordsMax, this.page.countLeft);
    this.#wantedBytes = this.#batchBytes;
    source.batch *= 2;
    source.last = -1;
    source.at = buffer.length;
    this.page.noteLocks(source.shard);
    this.page.store.scan(from, to, this.#visit, this.#options);
    source.end = buffer.length;
  }

  readonly #visit = (key: Uint8Array, stored: Uint8Array, readWhole?: () => Uint8Array): boolean => {
    const isLarge = readWhole !== undefined || stored.length > COPIED_BYTES_MAX;
    const record = isLarge ? stored.subarray(0, VALUE_HEAD_BYTES) : stored;
    const unread = isLarge ? recordValueBytes(stored) : 0;
    const source = this.#source as Source;
    this.#readBytesLeft -= key.length + record.length;
    this.#isStopped = this.#readBytesLeft < 0;
    if (this.#isStopped) return false;
    if (this.page.hasExpired(source.shard, record)) {
      this.#isStopped = !this.page.skip(source.shard, key.subarray(this.#nameAt), record);
      return !this.#isStopped;
    }
    const buffer = this.#buffer;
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

  #isBefore(left: Source, right: Source): boolean {
    const { bytes } = this.#buffer;
    const leftBytes = u32At(bytes, left.at);
    const rightBytes = u32At(bytes, right.at);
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

function keyOf(buffer: Writer, item: number): Uint8Array {
  const at = item + ITEM_HEAD_BYTES;
  return buffer.bytes.subarray(at, at + u32At(buffer.bytes, item));
}
