import { CorruptionError, compareBytes, keyAfter, Scratch } from '@flotilla/base';
import { VALUE_HEAD_BYTES } from '@flotilla/ports';
import type { KeyRange } from '../../key-range.ts';
import type { VisitStored } from '../../memtable/table-stack.ts';
import { ALL_KEYS, compareKeys, isEmptyRange } from '../keys.ts';
import { filterHash, mayContain } from '../table/bloom-filter.ts';
import { EntryCursor, type TableEntry, TOMBSTONE } from '../table/entries.ts';
import type { TableReader, TableReaders } from '../table/table-reader.ts';
import { MergeCursor } from './merge-cursor.ts';
import { CorruptRangeError } from './run-cursor.ts';
import type { ScanCosts } from './scan-costs.ts';
import { firstEndingAbove, type Version } from './version.ts';

/** Lookups and scans in a version. Results are valid until the next call. */
export class TreeReader {
  /** The bytes of the keys and values that were returned. A value that was not read counts as its head. */
  returnedBytes = 0;
  readonly #readers: TableReaders;
  readonly #costs: ScanCosts | undefined;
  readonly #cursor: MergeCursor;
  readonly #entry = new EntryCursor();
  readonly #block = new Scratch();
  readonly #valueBlock = new Scratch();
  readonly #head = new Scratch();
  readonly #key = new Scratch();

  /** Without `costs`, the reader is for background work: its scans cause no merges and cache no blocks. */
  constructor(readers: TableReaders, costs?: ScanCosts) {
    this.#readers = readers;
    this.#costs = costs;
    this.#cursor = new MergeCursor(readers, costs !== undefined);
  }

  get skippedEntries(): number {
    return this.#cursor.skippedInAll;
  }

  get(version: Version, key: Uint8Array, isHeadEnough = false): Uint8Array | undefined {
    const hash = filterHash(key, key.length);
    const entry = this.#entry;
    for (const { slices } of version) {
      const slice = slices[firstEndingAbove(slices, key)];
      if (slice === undefined || compareBytes(slice.from, key) > 0) continue;
      if (slice.table === undefined) throw new CorruptRangeError(slice, slice);
      try {
        const reader = this.#readers.of(slice.table);
        const found = this.#find(reader, key, hash);
        if (found === false) continue;
        if (found === 'not-cached' || entry.valueLength === TOMBSTONE) return undefined;
        this.returnedBytes += key.length;
        if (!entry.isSeparate) return this.#inlineValue(entry);
        return isHeadEnough ? this.#headOf(entry) : this.#separateValue(reader, entry);
      } catch (cause) {
        throw cause instanceof CorruptionError ? new CorruptRangeError(slice, slice, cause) : cause;
      }
    }
    return undefined;
  }

  /** Like `walk`, but reads every value. */
  scan(
    version: Version,
    from: Uint8Array,
    to: Uint8Array | undefined,
    isReverse: boolean,
    visit: (key: Uint8Array, value: Uint8Array) => boolean,
  ): boolean {
    return this.walk(version, from, to, isReverse, (key, read) => visit(key, read()));
  }

  /** Visits the records until `visit` returns false, and returns whether it did. `to` undefined: to the end. */
  walk(
    version: Version,
    from: Uint8Array,
    to: Uint8Array | undefined,
    isReverse: boolean,
    visit: VisitStored,
  ): boolean {
    const range = { from, to: to ?? ALL_KEYS.to };
    if (isEmptyRange(range)) return false;
    const cursor = this.#cursor;
    let passedBytes = 0;
    let key: Uint8Array | undefined;
    let isStopped = false;
    try {
      for (let entry = cursor.open(version, range, isReverse); entry !== undefined; entry = cursor.next()) {
        if (entry.valueLength === TOMBSTONE) continue;
        key = this.#key.take(entry.keyLength);
        for (let at = 0; at < key.length; at++) key[at] = entry.key[at] as number;
        this.returnedBytes += key.length;
        isStopped = !visit(key, this.#currentValue, entry.isSeparate ? this.#headOf(entry) : undefined);
        if (isStopped) break;
        passedBytes += key.length + entry.valueLength;
      }
    } catch (cause) {
      // A run is read ahead of the others, so the visitor may stop before it reaches the corrupt range.
      const rest =
        cause instanceof CorruptRangeError ? before(cause.range, range, key, isReverse) : undefined;
      if (rest !== undefined && this.walk(version, rest.from, rest.to, isReverse, visit)) return true;
      throw cause;
    }
    const stoppedAt = isStopped ? key : undefined;
    if (stoppedAt !== undefined && isReverse) range.from = keyAfter(stoppedAt);
    else if (stoppedAt !== undefined) range.to = stoppedAt;
    this.#costs?.add(version, cursor, range, passedBytes);
    return isStopped;
  }

  #find(reader: TableReader, key: Uint8Array, hash: number): boolean | 'not-cached' {
    const footer = reader.footer();
    const section = reader.section(footer, footer.find(key, false));
    if (!mayContain(section.filter, hash)) return false;
    const at = section.find(key, false);
    // This is the usual end of a dry run, for which an exception would be slow.
    if (reader.reportsMiss(section, at)) return 'not-cached';
    const entry = this.#entry;
    entry.reset(reader.block(section, at, this.#block, false), reader.format);
    return entry.seek(key) && compareKeys(entry.key, entry.keyLength, key, key.length) === 0;
  }

  readonly #currentValue = (): Uint8Array => {
    const { current } = this.#cursor;
    return current.entry.isSeparate
      ? current.separate(this.#separateValue)
      : this.#inlineValue(current.entry);
  };

  #inlineValue({ bytes, valueAt, valueLength }: TableEntry): Uint8Array {
    this.returnedBytes += valueLength;
    return bytes.subarray(valueAt, valueAt + valueLength);
  }

  /** A dry run goes on with the head of a value that is not cached. */
  readonly #separateValue = (reader: TableReader, entry: TableEntry): Uint8Array => {
    this.returnedBytes += entry.valueLength;
    return reader.value(entry, this.#valueBlock) ?? this.#headOf(entry);
  };

  #headOf({ bytes, valueAt, valueLength }: TableEntry): Uint8Array {
    const value = this.#head.take(valueLength);
    value.set(bytes.subarray(valueAt, valueAt + VALUE_HEAD_BYTES));
    this.returnedBytes += VALUE_HEAD_BYTES;
    return value;
  }
}

/** The keys of a scan between the last one visited and a corrupt range. Undefined if that does not shorten the scan. */
function before(
  corrupt: KeyRange,
  { from, to }: KeyRange,
  visited: Uint8Array | undefined,
  isReverse: boolean,
): KeyRange | undefined {
  if (isReverse)
    return compareBytes(corrupt.to, from) > 0 ? { from: corrupt.to, to: visited?.slice() ?? to } : undefined;
  return compareBytes(corrupt.from, to) < 0
    ? { from: visited === undefined ? from : keyAfter(visited), to: corrupt.from }
    : undefined;
}
