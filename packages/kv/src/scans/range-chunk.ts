import { compareBytes, EMPTY_BYTES, putU32, u32At } from '@flotilla/base';
import { VALUE_HEAD_BYTES } from '@flotilla/ports';
import type { Shard } from '../shards/shard.ts';

/** Of a larger record, a chunk holds only the head. */
export const CACHED_RECORD_BYTES_MAX = 4_096;

/** An item: name length u32 · length of the stored record u32 · name · the stored record, or its head. */
const NAME_AT = 8;
/** The objects of a chunk, and the elements of its two arrays with their spare capacity. */
const CHUNK_OVERHEAD_BYTES = 1_024;
const ITEM_OVERHEAD_BYTES = 24;
const GROWTH = 1.25;

function heldBytes(storedBytes: number): number {
  return storedBytes > CACHED_RECORD_BYTES_MAX ? VALUE_HEAD_BYTES : storedBytes;
}

/** The records of a group in [from, to), in key order. They share one buffer, so that the garbage collector has few objects to trace. */
export class RangeChunk {
  from: Uint8Array;
  to: Uint8Array;
  /** The shard of each item. */
  shards: Shard[] = [];
  /** The size of the items, without those that were replaced. */
  liveBytes = 0;
  /** Set by scans, and cleared by the eviction clock. */
  isUsed = false;
  /** Items that were added since the last scan, less those removed. */
  unreadItems = 0;
  #offsets: number[] = [];
  #bytes: Uint8Array = EMPTY_BYTES;
  #end = 0;

  constructor(from: Uint8Array, to: Uint8Array) {
    this.from = from;
    this.to = to;
  }

  get length(): number {
    return this.#offsets.length;
  }

  get memoryBytes(): number {
    const boundsBytes = this.from.length + this.to.length;
    return CHUNK_OVERHEAD_BYTES + boundsBytes + this.#bytes.length + ITEM_OVERHEAD_BYTES * this.length;
  }

  covers(name: Uint8Array): boolean {
    return compareBytes(name, this.from) >= 0 && compareBytes(name, this.to) < 0;
  }

  /** The name of an item, valid until the chunk changes. */
  name(index: number): Uint8Array {
    const at = this.#offsets[index] as number;
    return this.#bytes.subarray(at + NAME_AT, at + NAME_AT + u32At(this.#bytes, at));
  }

  /** The stored record or its head, valid until the chunk changes. */
  record(index: number): Uint8Array {
    const at = this.#offsets[index] as number;
    return this.#bytes.subarray(at + NAME_AT + u32At(this.#bytes, at), at + this.#itemBytes(at));
  }

  storedBytes(index: number): number {
    return u32At(this.#bytes, (this.#offsets[index] as number) + 4);
  }

  /** Returns the index of the first item that is not below `name`. */
  search(name: Uint8Array): number {
    let low = 0;
    for (let high = this.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.#compare(middle, name) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Stores a copy of a record, or removes the record if `stored` is undefined. */
  set(shard: Shard, name: Uint8Array, stored: Uint8Array | undefined): void {
    const index = this.search(name);
    if (index < this.length && this.#compare(index, name) === 0) {
      const at = this.#offsets[index] as number;
      if (stored?.length === this.storedBytes(index)) {
        this.#writeRecord(at + NAME_AT + name.length, stored);
        return;
      }
      this.liveBytes -= this.#itemBytes(at);
      this.#offsets.splice(index, 1);
      this.shards.splice(index, 1);
      this.unreadItems--;
    }
    if (stored !== undefined) this.#insert(index, shard, name, stored);
    if (this.liveBytes < this.#bytes.length / 2) this.#repack(this.#bytes, this.liveBytes);
  }

  /** Returns a chunk with copies of the items in [begin, end), which covers their part of the range. */
  slice(begin: number, end: number): RangeChunk {
    const part = new RangeChunk(
      begin === 0 ? this.from : this.name(begin).slice(),
      end === this.length ? this.to : this.name(end).slice(),
    );
    part.isUsed = this.isUsed;
    part.shards = this.shards.slice(begin, end);
    part.#offsets = this.#offsets.slice(begin, end);
    for (const at of part.#offsets) part.liveBytes += this.#itemBytes(at);
    part.#repack(this.#bytes, part.liveBytes);
    return part;
  }

  /** Reduces the range, and removes the items outside it. */
  narrow(from: Uint8Array, to: Uint8Array): void {
    const [begin, end] = [this.search(from), this.search(to)];
    for (const at of [...this.#offsets.splice(end), ...this.#offsets.splice(0, begin)])
      this.liveBytes -= this.#itemBytes(at);
    this.shards = this.shards.slice(begin, end);
    this.from = from;
    this.to = to;
  }

  #insert(index: number, shard: Shard, name: Uint8Array, stored: Uint8Array): void {
    const size = NAME_AT + name.length + heldBytes(stored.length);
    if (this.#end + size > this.#bytes.length)
      this.#repack(this.#bytes, Math.ceil(GROWTH * (this.liveBytes + size)));
    const at = this.#end;
    putU32(this.#bytes, at, name.length);
    putU32(this.#bytes, at + 4, stored.length);
    this.#bytes.set(name, at + NAME_AT);
    this.#writeRecord(at + NAME_AT + name.length, stored);
    this.#end += size;
    this.liveBytes += size;
    this.#offsets.splice(index, 0, at);
    this.shards.splice(index, 0, shard);
    this.unreadItems++;
  }

  #writeRecord(at: number, stored: Uint8Array): void {
    const length = heldBytes(stored.length);
    this.#bytes.set(length === stored.length ? stored : stored.subarray(0, length), at);
  }

  /** Copies the items from `source`, to which the offsets refer, into a new buffer. */
  #repack(source: Uint8Array, capacity: number): void {
    const bytes = new Uint8Array(capacity);
    const hasGaps = source !== this.#bytes || this.#end !== this.liveBytes;
    this.#bytes = source;
    if (!hasGaps) bytes.set(source.subarray(0, this.#end));
    for (let index = 0, end = 0; hasGaps && index < this.length; index++) {
      const at = this.#offsets[index] as number;
      const size = this.#itemBytes(at);
      bytes.set(source.subarray(at, at + size), end);
      this.#offsets[index] = end;
      end += size;
    }
    this.#bytes = bytes;
    this.#end = this.liveBytes;
  }

  #itemBytes(at: number): number {
    return NAME_AT + u32At(this.#bytes, at) + heldBytes(u32At(this.#bytes, at + 4));
  }

  #compare(index: number, name: Uint8Array): number {
    const bytes = this.#bytes;
    const at = this.#offsets[index] as number;
    const length = u32At(bytes, at);
    const shorter = Math.min(length, name.length);
    for (let byte = 0; byte < shorter; byte++) {
      const difference = (bytes[at + NAME_AT + byte] as number) - (name[byte] as number);
      if (difference !== 0) return difference;
    }
    return length - name.length;
  }
}
