import { EMPTY_BYTES, keyAfter, must } from '@flotilla/base';
import { limits, type PageRecord, ReadKind, Status, transactionLimits } from '@flotilla/wire';
import { ALL_KEYS, isEmptySpan, type KeySpan } from '@flotilla/wire/internal/extent';
import type { ScanStamp } from '@flotilla/wire/internal/scan-stamps';
import { type ClientFailure, type FailureCode, failure, SHARDS_MERGED } from '../failure.ts';
import { type ShardSet, setOfOne, singlesOf } from '../routing/shard-sets.ts';
import { type ReadChoice, unexpectedStatus } from './get-many.ts';
import { MergeHeap } from './merge-heap.ts';
import { ReadOperation } from './operation.ts';
import { intersection, isEmptyRange, type KeyRange, taggedPrefix } from './range.ts';
import type { ReadCore } from './read-core.ts';
import { hasSplit, type PageLog, pagesByShard, type ScannedPage } from './scanned-pages.ts';

/**
 * Scans a range in key order. The boundaries of the shards divide it into sections; the hash layout has only one. The cursor
 * reads a window of adjacent sections at a time (docs/internals/sharding.md). It merges one stream of pages for each set of shards there.
 * When one stream's buffer is empty, it refills all nearly empty buffers, with one frame per group.
 *
 * A stream begins with the window's shards in a group, which merges them. If the group declines, the stream divides into lists
 * of shards, and then into single shards. It also does so if the scan turns out to be long (docs/internals/storage.md).
 *
 * Each page reflects its shard at the time of the read. If a shard moves, the scan
 * resumes at the new group after the last key received.
 */

/** Total buffer limits, divided equally among the shards. */
const BUFFER_RECORDS = 32_768;
const BUFFER_BYTES = 16_777_216;
const PAGE_RECORDS_MIN = 16;
const PAGE_BYTES_MIN = 16_384;
/** The sections of a window share the buffer, so more would make the pages small. */
const WINDOW_SECTIONS_MAX = 64;
/** Every separate page has a record, whatever its size. A scan that needs fewer than this from each shard stays merged. */
const SEPARATE_RECORDS_MIN = 4;
/** The checks that a transaction may spend on the merged pages of one scan. */
const MERGED_CHECKS_MAX = transactionLimits.checks / 4;

export interface ScanOptions extends ReadChoice {
  readonly reverse: boolean;
  readonly limit: number;
  /** Applies to each page. */
  readonly timeoutMs: number | undefined;
  /** The records need no values. */
  readonly keysOnly?: boolean;
  readonly withTtl?: boolean;
  /** The values are expiry times. */
  readonly expiries?: boolean;
  /** The values are the lengths of the values. */
  readonly sizes?: boolean;
  /** How many records the caller will probably take. It only sizes the first pages. */
  readonly expected?: number;
  /** See `ReadOperation.isFollowUp`. */
  readonly isFollowUp?: boolean;
  /** The only shard that can hold keys of the range is the one of this key. */
  readonly shardKey?: Uint8Array;
  /**
   * Receives the pages by shard. A transaction needs one check for each, and their number is limited. With this option, a
   * group therefore merges only its first page, and only if the scan is short.
   */
  readonly onPage?: (page: ScannedPage) => void;
}

/** The records of a scan, in scan order. */
export type Cursor = Pick<ScanCursor, 'isDone' | 'take' | 'fill' | 'sendEarly' | 'close' | 'giveUp'> & {
  readonly failure: ClientFailure | undefined;
};

class Page extends ReadOperation {
  readonly stream: Stream;
  override wantsStamp = false;
  readonly #owner: ScanCursor;
  constructor(owner: ScanCursor, stream: Stream) {
    super();
    this.#owner = owner;
    this.stream = stream;
  }
  override waitsForTransfers(): boolean {
    return this.#owner.waitsForTransfers;
  }
  settled(): void {
    this.#owner.pageSettled(this);
  }
}

/** The scan state of one set of shards. */
interface Stream {
  set: ShardSet;
  records: readonly PageRecord[];
  at: number;
  /** Size of the records from `at` on. */
  heldBytes: number;
  from: Uint8Array;
  to: Uint8Array | undefined;
  limit: number;
  /** The shards may have records beyond those buffered. */
  more: boolean;
  /** The next pages are read from each shard separately. */
  shouldDivide: boolean;
  pending: Page | undefined;
}

export class ScanCursor {
  failure: ClientFailure | undefined;
  log: PageLog | undefined;
  readonly #core: ReadCore;
  readonly #range: KeyRange;
  readonly #options: ScanOptions;
  /** The part of the range beyond the window. */
  #unopened: KeySpan | undefined;
  #windowSections = 1;
  /** The sections opened since a page was last full. The next window has as many, which doubles their number. */
  #sparseSections = 0;
  #streams: Stream[] = [];
  /** That of the routes when the window was opened. */
  #mergeEpoch = 0;
  /** The streams that have buffered records. */
  readonly #heap: MergeHeap<Stream>;
  /** Empty streams that may have more records. The merge waits for them. */
  #missing = 0;
  #remaining: number;
  #hasResults = false;
  #closed = false;
  #waiter: (() => void) | undefined;
  #shardCount = 0;
  /** The limits of a page, for each shard that it covers. */
  #shardRecordsMax = 0;
  #shardBytesMax = 0;

  constructor(core: ReadCore, range: KeyRange, options: ScanOptions) {
    this.#core = core;
    this.#range = range;
    this.#unopened = range;
    this.#options = options;
    this.#heap = new MergeHeap(options.reverse);
    this.#remaining = options.limit;
    if (isEmptyRange(range)) this.#remaining = 0;
  }

  get waitsForTransfers(): boolean {
    return this.#options.timeoutMs === undefined;
  }

  /** No more records will be returned. Check `failure` for the reason. */
  get isDone(): boolean {
    if (this.#closed || this.#remaining <= 0 || this.failure !== undefined) return true;
    return this.#unopened === undefined && this.#isWindowDone();
  }

  #isWindowDone(): boolean {
    return this.#missing === 0 && this.#heap.top === undefined;
  }

  /** Returns the next buffered record. On undefined, check `failure` and `isDone`, then call `fill`. */
  take(): PageRecord | undefined {
    if (this.#missing > 0 || this.isDone) return undefined;
    const stream = this.#heap.top;
    if (stream === undefined) return undefined;
    const record = stream.records[stream.at++] as PageRecord;
    this.#remaining--;
    stream.heldBytes -= bytesOf(record);
    if (stream.at < stream.records.length) {
      this.#heap.sinkTop();
    } else {
      this.#heap.removeTop();
      if (stream.more) this.#missing++;
    }
    return record;
  }

  /**
   * Calls `done`, possibly synchronously, when `take` can continue or the scan has ended. Only one call may
   * be pending.
   */
  fill(done: () => void): void {
    if (this.#canContinue()) {
      done();
      return;
    }
    this.#waiter = done;
    if (this.#missing > 0) {
      if (this.#mergeEpoch === this.#core.routes.mergeEpoch) this.#fetch();
      else this.giveUp('unavailable', SHARDS_MERGED);
      return;
    }
    this.#core.whenRouted(this.#core.deadlineMs(this.#options.timeoutMs), (reason) => {
      if (this.#closed) return;
      if (reason === undefined) this.#openWindow();
      else this.#fail(reason);
    });
  }

  /** See `ClientCore.sendEarly`. */
  sendEarly(): void {
    this.#core.sendEarly();
  }

  /** Ends the scan early. */
  close(): void {
    this.#closed = true;
    this.#cancelPages();
    this.#wake();
  }

  giveUp(code: FailureCode, message: string, cause?: unknown): void {
    if (!this.isDone) this.#fail(failure(code, message, 'not-applied', {}, cause));
  }

  pageSettled(page: Page): void {
    const { stream, result } = page;
    stream.pending = undefined;
    if (this.#closed || this.failure !== undefined) return;
    if (page.failure !== undefined) {
      this.#fail(page.failure);
      return;
    }
    this.#hasResults = true;
    if (result?.status === Status.split) {
      this.#followSplit(stream);
      return;
    }
    if (result?.status === Status.notMerged && page.otherShards !== undefined) {
      // Only a plain read of one shard returns its redirect, wait or gap.
      if (this.log !== undefined && stream.set.parts === undefined) this.log.wasDeclined = true;
      this.#divide(stream, stream.set.parts ?? singlesOf(stream.set), page.deadlineMs);
      return;
    }
    if (result?.status === Status.gap) {
      if (this.#options.reverse) stream.to = result.next.slice();
      else stream.from = result.next.slice();
      this.#report(page, [], true);
      this.#fetch();
      return;
    }
    if (result?.status !== Status.page || (result.more && result.records.length === 0)) {
      this.#fail(unexpectedStatus('scan', result?.status));
      return;
    }
    const count = result.records.length;
    if (this.#isChecked(stream.set) && !this.#keepsMerged(page, count, result.more)) {
      this.#divide(stream, singlesOf(stream.set), this.#deadlineMs());
      return;
    }
    const hadHead = stream.at < stream.records.length;
    stream.records = hadHead ? [...stream.records.slice(stream.at), ...result.records] : result.records;
    stream.at = 0;
    for (const record of result.records) stream.heldBytes += bytesOf(record);
    stream.more = result.more;
    if (result.more) this.#sparseSections = 0;
    stream.shouldDivide = this.#isChecked(stream.set)
      ? !this.#hasFewLargeValues(page, count)
      : this.#isFull(page, count);
    const last = result.records.at(-1);
    if (last !== undefined) this.#resumeAfter(stream, last.key);
    this.#report(page, result.records, result.more, result.stamp);
    if (!hadHead) {
      this.#missing--;
      if (stream.records.length > 0) this.#heap.add(stream);
    }
    if (this.#canContinue()) this.#wake();
    else if (this.#isWindowDone()) this.#openWindow();
  }

  #followSplit(stream: Stream): void {
    if (this.#streams.length > 1) {
      this.#divide(stream, this.#core.routes.children(stream.set).map(setOfOne), this.#deadlineMs());
      return;
    }
    // A single stream has no buffered records. A new window leaves out the half that the scan has not reached.
    const { from, to } = this.#range;
    this.#unopened = this.#options.reverse ? { from, to: stream.to } : { from: stream.from, to };
    this.#missing = 0;
    this.#sparseSections = 0;
    this.#openWindow();
  }

  /** Whether a merged page is of use to `onPage`: the scan is short, and the routes still map its keys to its shards. */
  #keepsMerged(page: Page, count: number, more: boolean): boolean {
    const { set } = page.stream;
    const isLong = more && (count < page.limit || page.limit === this.#pageRecordsMax(set));
    return (!isLong || this.#hasFewLargeValues(page, count)) && !hasSplit(this.#core, set);
  }

  /** Whether a page has ended at a limit of the store, and separate pages could carry more. */
  #isFull(page: Page, count: number): boolean {
    return (count < page.limit || count === limits.scanPageRecords) && !this.#hasLargeValues(page, count);
  }

  /** Whether a page that has more has ended at its bytes, with values of which two would not fit in that of one shard. */
  #hasLargeValues({ limit, bytesMax }: Page, count: number): boolean {
    return count < limit && count * this.#shardBytesMax < 2 * bytesMax;
  }

  #hasFewLargeValues(page: Page, count: number): boolean {
    const pages = Math.ceil((this.#options.expected ?? this.#options.limit) / count);
    return this.#hasLargeValues(page, count) && pages * this.#shardCount <= MERGED_CHECKS_MAX;
  }

  /** Whether a transaction checks the merged pages of a set. */
  #isChecked({ others }: ShardSet): boolean {
    return this.#options.onPage !== undefined && others.length > 0;
  }

  /**
   * Reports a page and the range that it covers. A page ends where the stream now resumes, or at the end of the
   * range.
   */
  #report(
    { stream, key, to, hasEnd, epoch, state }: Page,
    records: readonly PageRecord[],
    more: boolean,
    stamp?: ScanStamp,
  ): void {
    const { reverse, onPage } = this.#options;
    if (onPage === undefined && this.log === undefined) return;
    const end = hasEnd ? to : undefined;
    const from = more && reverse ? (stream.to as Uint8Array) : key;
    const until = more && !reverse ? stream.from : end;
    const page = {
      set: stream.set,
      epoch,
      from,
      to: until,
      records,
      stamp,
      state,
      isGap: more && records.length === 0,
    };
    this.log?.pages.push(page);
    if (onPage !== undefined) for (const part of pagesByShard(this.#core, page)) onPage(part);
  }

  #canContinue(): boolean {
    return this.isDone || (this.#missing === 0 && this.#heap.top !== undefined);
  }

  #openWindow(): void {
    const { routes, shardSets, ports } = this.#core;
    const { reverse, shardKey: key = taggedPrefix(this.#range) } = this.#options;
    const rest = must(this.#unopened, 'a part of the range');
    this.#windowSections = Math.min(Math.max(1, this.#sparseSections), WINDOW_SECTIONS_MAX);
    this.#sparseSections += this.#windowSections;
    const window =
      key === undefined ? routes.map.leadingSections(rest, this.#windowSections, reverse) : ALL_KEYS;
    const sets =
      key === undefined
        ? shardSets.all(ports.hasher, window)
        : routes.shards(ports.hasher, key).map(setOfOne);
    this.#unopened = partBeyond(rest, window, reverse);
    const needsNextWindow = this.#unopened !== undefined && this.#remaining > limits.scanPageRecords;
    if (this.log !== undefined && (sets.length > 1 || needsNextWindow)) this.log.wantsStamps = true;
    this.#streams = [];
    this.#mergeEpoch = routes.mergeEpoch;
    this.#shardCount = 0;
    for (const set of sets) this.#shardCount += sizeOf(set);
    this.#shardRecordsMax = Math.max(PAGE_RECORDS_MIN, Math.floor(BUFFER_RECORDS / this.#shardCount));
    this.#shardBytesMax = Math.max(PAGE_BYTES_MIN, Math.floor(BUFFER_BYTES / this.#shardCount));
    const span = intersection(window, rest);
    for (const set of sets) this.#open(set, span);
    this.#fetch();
  }

  #open(set: ShardSet, { from, to }: KeySpan): Stream {
    const stream: Stream = {
      set,
      records: [],
      at: 0,
      heldBytes: 0,
      from,
      to,
      limit: this.#firstLimit(set),
      more: true,
      shouldDivide: false,
      pending: undefined,
    };
    this.#streams.push(stream);
    this.#missing++;
    return stream;
  }

  /**
   * Divides a stream into one for each set that can have further keys. Each part resumes where the stream had got to.
   * The records already buffered stay with the first.
   */
  #divide(stream: Stream, sets: readonly ShardSet[], deadlineMs: number): void {
    const { routes } = this.#core;
    const [first = sets[0], ...others] = sets.filter(
      (set) => sizeOf(set) > 1 || routes.overlaps(set, stream),
    );
    stream.set = must(first, 'a part');
    stream.limit = this.#firstLimit(stream.set);
    const parts = [stream, ...others.map((set) => this.#open(set, stream))];
    for (const part of parts) this.#request(part, deadlineMs);
  }

  /** The set's share of the records, plus two standard deviations. A set that has more is read again. */
  #firstLimit(set: ShardSet): number {
    const records = Math.min(this.#options.expected ?? this.#remaining, BUFFER_RECORDS);
    // Only hashing spreads the records evenly. One of several sections may have them all.
    const fraction = this.#windowSections > 1 ? 1 : sizeOf(set) / this.#shardCount;
    const share = records * fraction;
    const limit = Math.ceil(share + 2 * Math.sqrt(share * (1 - fraction))) + 1;
    // A page with a stamp must suffice even if the set has all the records. A second read would add a check for each shard.
    return Math.min(this.#pageRecordsMax(set), this.#isChecked(set) ? records + 1 : limit);
  }

  #pageRecordsMax(set: ShardSet): number {
    return Math.min(limits.scanPageRecords, this.#shardRecordsMax * sizeOf(set));
  }

  #deadlineMs(): number {
    return this.#core.deadlineMs(this.#options.timeoutMs);
  }

  #fetch(): void {
    const deadlineMs = this.#deadlineMs();
    for (const stream of this.#streams) this.#request(stream, deadlineMs);
  }

  /** Requests the next page if the stream is nearly empty. */
  #request(stream: Stream, deadlineMs: number): void {
    // A client at capacity rejects a page synchronously, which ends the scan.
    if (this.isDone || !stream.more || stream.pending !== undefined) return;
    const { set } = stream;
    const held = stream.records.length - stream.at;
    const limit = Math.min(stream.limit, this.#remaining - held);
    const bytesMax = Math.min(limits.scanPageBytes, this.#shardBytesMax * sizeOf(set));
    if (held * 2 > stream.limit || stream.heldBytes * 2 > bytesMax || limit <= 0) return;
    // The stream already holds its share of the remaining limit.
    if (held * this.#shardCount >= this.#remaining * sizeOf(set)) return;
    const isLong = this.log === undefined && this.#remaining >= SEPARATE_RECORDS_MIN * this.#shardCount;
    if (stream.shouldDivide && set.others.length > 0 && (isLong || this.#isChecked(set))) {
      // Separate pages carry more records per seek and per round trip.
      this.#divide(stream, singlesOf(set), deadlineMs);
      return;
    }
    const { level, maxAgeMs, reverse, keysOnly = false, withTtl = false } = this.#options;
    const page = new Page(this, stream);
    page.kind = keysOnly ? ReadKind.scanKeys : withTtl ? ReadKind.scanWithTtl : ReadKind.scan;
    if (this.#options.expiries === true) page.kind = ReadKind.scanExpiries;
    if (this.#options.sizes === true) page.kind = ReadKind.scanSizes;
    page.isContinuation = this.#hasResults;
    if (this.#options.isFollowUp === true) page.isFollowUp = true;
    page.shard = set.shard;
    page.depth = set.depth;
    page.wantsStamp = this.#isChecked(set) || (this.log?.wantsStamps === true && !this.log.wasDeclined);
    // Only a merged scan has a stamp.
    page.otherShards = set.otherShards ?? (page.wantsStamp ? EMPTY_BYTES : undefined);
    page.key = stream.from;
    page.hasEnd = stream.to !== undefined;
    if (stream.to !== undefined) page.to = stream.to;
    page.reverse = reverse;
    page.limit = limit;
    page.bytesMax = bytesMax;
    page.level = level;
    page.maxAgeMs = maxAgeMs;
    page.deadlineMs = deadlineMs;
    stream.pending = page;
    stream.limit = Math.min(this.#pageRecordsMax(set), stream.limit * 2);
    this.#core.submit(page);
  }

  #resumeAfter(stream: Stream, key: Uint8Array): void {
    if (this.#options.reverse) {
      stream.to = key.slice();
      return;
    }
    stream.from = keyAfter(key);
  }

  #fail(reason: ClientFailure): void {
    this.failure = reason;
    this.#cancelPages();
    this.#wake();
  }

  #cancelPages(): void {
    for (const stream of this.#streams) {
      const page = stream.pending;
      stream.pending = undefined;
      if (page !== undefined) this.#core.giveUp(page, 'aborted', 'the scan has ended');
    }
  }

  #wake(): void {
    const waiter = this.#waiter;
    this.#waiter = undefined;
    waiter?.();
  }
}

/** The part of a span that a scan reaches after a window, if there is one. */
function partBeyond({ from, to }: KeySpan, window: KeySpan, reverse: boolean): KeySpan | undefined {
  const part = reverse ? { from, to: window.from } : window.to && { from: window.to, to };
  return part === undefined || isEmptySpan(part) ? undefined : part;
}

function sizeOf({ others }: ShardSet): number {
  return 1 + others.length;
}

function bytesOf({ key, value }: PageRecord): number {
  return key.length + value.length;
}
