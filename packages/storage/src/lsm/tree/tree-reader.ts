import { CorruptionError, compareBytes, keyAfter, Scratch } from '@flotilla/base';
import type { KeyRange } from '../../key-range.ts';
import { ALL_KEYS, compareKeys, higherKey, isEmptyRange, lowerKey } from '../keys.ts';
import { filterHash, mayContain } from '../table/bloom-filter.ts';
import { EntryCursor, TOMBSTONE, valueOfEntry } from '../table/entries.ts';
import { CHECKSUM_BYTES } from '../table/format.ts';
import type { TableReader, TableReaders } from '../table/table-reader.ts';
import { MergeCursor } from './merge-cursor.ts';
import { CorruptRangeError } from './run-cursor.ts';
import { firstEndingAbove, type Slice, type Version } from './version.ts';

/** A seek and a skipped entry take about as long as merging this many bytes. */
const SEEK_COST_BYTES = 2_048;
const SKIP_COST_BYTES = 64;
/** The fixed cost of a merge, which syncs a table and the catalog. */
const MERGE_COST_BYTES = 1024 * 1024;

/**
 * Lookups and scans in a version. Results are valid until the next call.
 *
 * A scan seeks in every run and skips tombstones and older entries. That work is charged to the oldest slice that the
 * scan met. Once it has cost as much as a merge of that slice would, the reader asks for the merge.
 */
export class TreeReader {
  readonly #readers: TableReaders;
  readonly #onCostlyRange: ((range: KeyRange) => void) | undefined;
  readonly #cursor: MergeCursor;
  readonly #entry = new EntryCursor();
  readonly #block = new Scratch();
  readonly #costs = new WeakMap<Slice, number>();
  readonly #key = new Scratch();

  /** Without `onCostlyRange`, the reader is for background work: its scans cause no merges and cache no blocks. */
  constructor(readers: TableReaders, onCostlyRange?: (range: KeyRange) => void) {
    this.#readers = readers;
    this.#onCostlyRange = onCostlyRange;
    this.#cursor = new MergeCursor(readers, onCostlyRange !== undefined);
  }

  get(version: Version, key: Uint8Array): Uint8Array | undefined {
    const hash = filterHash(key, key.length);
    for (const { slices } of version) {
      const slice = slices[firstEndingAbove(slices, key)];
      if (slice === undefined || compareBytes(slice.from, key) > 0) continue;
      if (slice.table === undefined) throw new CorruptRangeError(slice, slice);
      try {
        if (this.#find(this.#readers.of(slice.table), key, hash)) return valueOfEntry(this.#entry);
      } catch (cause) {
        throw cause instanceof CorruptionError ? new CorruptRangeError(slice, slice, cause) : cause;
      }
    }
    return undefined;
  }

  /** Visits the records until `visit` returns false, and returns whether it did. `to` undefined: to the end. */
  scan(
    version: Version,
    from: Uint8Array,
    to: Uint8Array | undefined,
    isReverse: boolean,
    visit: (key: Uint8Array, value: Uint8Array) => boolean,
  ): boolean {
    const range = { from, to: to ?? ALL_KEYS.to };
    if (isEmptyRange(range)) return false;
    const cursor = this.#cursor;
    let tombstones = 0;
    let key: Uint8Array | undefined;
    let isStopped = false;
    try {
      for (let entry = cursor.open(version, range, isReverse); entry !== undefined; entry = cursor.next()) {
        if (entry.valueLength === TOMBSTONE) {
          tombstones++;
          continue;
        }
        key = this.#key.take(entry.keyLength);
        for (let at = 0; at < key.length; at++) key[at] = entry.key[at] as number;
        isStopped = !visit(key, valueOfEntry(entry) as Uint8Array);
        if (isStopped) break;
      }
    } catch (cause) {
      // A run is read ahead of the others, so the visitor may stop before it reaches the corrupt range.
      const rest =
        cause instanceof CorruptRangeError ? before(cause.range, range, key, isReverse) : undefined;
      if (rest !== undefined && this.scan(version, rest.from, rest.to, isReverse, visit)) return true;
      throw cause;
    }
    const slice = this.#charge(tombstones);
    if (slice === undefined) return isStopped;
    const stoppedAt = isStopped ? key : undefined;
    if (stoppedAt !== undefined && isReverse) range.from = stoppedAt;
    else if (stoppedAt !== undefined) range.to = keyAfter(stoppedAt);
    // The skipped entries can lie beyond the slice. The caller may reuse the arrays of its bounds.
    const low = Uint8Array.from(lowerKey(slice.from, range.from));
    this.#onCostlyRange?.({ from: low, to: Uint8Array.from(higherKey(slice.to, range.to)) });
    return isStopped;
  }

  #find(reader: TableReader, key: Uint8Array, hash: number): boolean {
    const footer = reader.footer();
    const section = reader.section(footer, footer.find(key, false));
    if (!mayContain(section.filter, hash)) return false;
    const block = reader.block(section, section.find(key, false), this.#block, false);
    const entry = this.#entry;
    entry.reset(block, block.length - CHECKSUM_BYTES);
    return entry.seek(key) && compareKeys(entry.key, entry.keyLength, key, key.length) === 0;
  }

  /** Returns the slice if the last scan has made its merge worthwhile. */
  #charge(tombstones: number): Slice | undefined {
    const { oldestSlice: slice, openedRuns, hiddenEntries } = this.#cursor;
    const added = (openedRuns - 1) * SEEK_COST_BYTES + (tombstones + hiddenEntries) * SKIP_COST_BYTES;
    if (slice === undefined || added === 0) return undefined;
    const cost = (this.#costs.get(slice) ?? 0) + added;
    const isDue = cost > MERGE_COST_BYTES + slice.end - slice.start;
    this.#costs.set(slice, isDue ? 0 : cost);
    return isDue ? slice : undefined;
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
