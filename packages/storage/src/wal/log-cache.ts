import { type Entry, must } from '@flotilla/base';

/**
 * A contiguous suffix of one log. Entries that are not durable cannot be read from disk, so they are pinned:
 * `#pins` holds the lowest index of each pending commit.
 */
export class LogCache {
  entries: Entry[] = [];
  /** Index of `entries[0]`, or one past the last index while the cache is empty. */
  first: number;
  bytes = 0;
  readonly #pins: number[] = [];
  /** What was appended since the last call of `age`. */
  #youngBytes = 0;

  constructor(first: number) {
    this.first = first;
  }

  pin(index: number): void {
    this.#pins.push(index);
  }

  /** Removes the oldest pin, because commits become durable in order. */
  unpin(): void {
    this.#pins.shift();
  }

  append(entries: readonly Entry[]): void {
    for (const entry of withoutFrames(entries)) {
      this.entries.push(entry);
      this.#youngBytes += cost(entry);
      this.bytes += cost(entry);
    }
  }

  truncate(index: number): void {
    if (index <= this.first) {
      this.reset(index);
      return;
    }
    for (const entry of this.entries.splice(index - this.first)) this.bytes -= cost(entry);
  }

  reset(first: number, entries: readonly Entry[] = []): void {
    this.entries = entries.slice();
    this.first = first;
    this.bytes = 0;
    for (const entry of entries) this.bytes += cost(entry);
  }

  /** Drops the compacted entries below `index`, even if pinned. */
  dropBelow(index: number): void {
    this.#drop(Math.min(index, this.first + this.entries.length));
  }

  /** Drops durable entries, oldest first, until `bytes` are freed or only pinned ones are left. */
  evict(bytes: number): void {
    let limit = this.first + this.entries.length;
    for (const pin of this.#pins) if (pin < limit) limit = pin;
    let freed = 0;
    let index = this.first;
    while (index < limit && freed < bytes)
      freed += cost(must(this.entries[index++ - this.first], 'an entry'));
    this.#drop(index);
  }

  /** Drops the durable entries that were already cached at the previous call. */
  age(): void {
    this.evict(this.bytes - this.#youngBytes);
    this.#youngBytes = 0;
  }

  #drop(index: number): void {
    if (index <= this.first) return;
    for (const entry of this.entries.splice(0, index - this.first)) this.bytes -= cost(entry);
    this.first = index;
  }
}

/** The payload plus the approximate heap overhead of the entry, its view and its buffer. */
function cost(entry: Entry): number {
  return entry.data.length + 512;
}

/**
 * Copies the entries that occupy less than half of their network frame into one new buffer. Otherwise their views
 * would keep the whole frames alive.
 */
function withoutFrames(entries: readonly Entry[]): readonly Entry[] {
  const own: Entry[] = [];
  for (let from = 0; from < entries.length;) {
    const { buffer } = must(entries[from], 'an entry').data;
    let bytes = 0;
    let to = from;
    for (; to < entries.length && entries[to]?.data.buffer === buffer; to++) {
      bytes += must(entries[to], 'an entry').data.length;
    }
    const copy = bytes * 2 < buffer.byteLength ? new Uint8Array(bytes) : undefined;
    for (let at = 0; from < to; from++) {
      const entry = must(entries[from], 'an entry');
      const end = at + entry.data.length;
      copy?.set(entry.data, at);
      own.push(copy === undefined ? entry : { ...entry, data: copy.subarray(at, end) });
      at = end;
    }
  }
  return own;
}
