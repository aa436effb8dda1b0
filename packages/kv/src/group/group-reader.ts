import { compareBytes, equalBytes, Writer } from '@flotilla/base';
import type { DryRun, Hasher, StateStore, StateView } from '@flotilla/ports';
import {
  depthOfField,
  encodeOtherShards,
  everyShard,
  isKeyRead,
  isScanRead,
  type Read,
  ReadKind,
  Status,
  shardOfField,
  writeOk,
  writeRefused,
  writeStatus,
} from '@flotilla/wire';
import { groupDigest, namesWholeGroup } from '@flotilla/wire/internal/group-digest';
import type { RangeValidation } from '@flotilla/wire/internal/scan-stamps';
import { writeMisplaced, writeRestoring } from '../commands/batch.ts';
import { executeCount } from '../commands/count.ts';
import {
  cutoffOf,
  discardFrom,
  executeGet,
  executeScan,
  type ReadContext,
  scannedSpan,
  writeLocked,
} from '../commands/shard-reads.ts';
import { isExpired } from '../records/record-format.ts';
import type { RecordTable } from '../records/record-table.ts';
import { CachedReads } from '../scans/cached-reads.ts';
import { executeMappedScan } from '../scans/mapped-scan.ts';
import { MergedPage } from '../scans/merged-page.ts';
import { MergedScan } from '../scans/merged-scan.ts';
import type { RangeCache } from '../scans/range-cache.ts';
import { endOf } from '../scans/scan-bounds.ts';
import { ShardSelection } from '../scans/shard-selection.ts';
import type { Shard } from '../shards/shard.ts';
import type { ShardLookup } from '../shards/shard-lookup.ts';
import type { RecentWrites } from '../transactions/recent-writes.ts';
import type { GroupRecord } from './group-record.ts';

/** Takes the place of the first shard for the scans that name a whole group. */
const WHOLE_GROUP = -1;

interface AdmittedShards {
  readonly epoch: number;
  readonly otherShards: Uint8Array;
  readonly selection: ShardSelection;
}

/** Finds the shards that a read names, and executes it on the applied state. */
export class GroupReader {
  readonly #store: StateStore;
  readonly #group: GroupRecord;
  readonly #lookup: ShardLookup;
  readonly #hasher: Hasher;
  readonly #records: RecordTable;
  readonly #recentWrites: RecentWrites;
  readonly #cached: CachedReads | undefined;
  /** The shards of merged scans since the last entry, by first shard. All clients send the same few. */
  readonly #admitted = new Map<number, AdmittedShards>();

  constructor(
    store: StateStore,
    group: GroupRecord,
    lookup: ShardLookup,
    records: RecordTable,
    ranges: RangeCache | undefined,
    hasher: Hasher,
    recentWrites: RecentWrites,
  ) {
    this.#store = store;
    this.#group = group;
    this.#lookup = lookup;
    this.#hasher = hasher;
    this.#records = records;
    this.#recentWrites = recentWrites;
    this.#cached = ranges && new CachedReads(ranges);
  }

  read(read: Read, out: Writer, context: ReadContext | undefined): void {
    this.#read(this.#store, read, out, context);
  }

  /** Must be called whenever the state may change. */
  invalidate(): void {
    if (this.#admitted.size === 0) return;
    this.countScans();
    this.#admitted.clear();
  }

  /** Brings the load counters of the shards up to date. */
  countScans(): void {
    for (const { selection } of this.#admitted.values()) selection.countScans();
  }

  /** Returns the reads that a scan or count will make. */
  dryRun(read: Read, cacheBudget: { bytes: number }): DryRun {
    const context = { clock: () => 0, isStale: true, isDryRun: true, cacheBudget };
    return (view) => this.#read(view, read, new Writer(), { ...context, holes: [] });
  }

  #read(store: StateView, read: Read, out: Writer, context: ReadContext | undefined): void {
    if (read.otherShards !== undefined) {
      if (read.validation === undefined) this.#readMerged(store, read, out, context);
      else this.#validate(read, read.validation, out, context);
      return;
    }
    const shard = this.#admitRead(read.shard, read.epoch, out);
    if (shard === undefined) return;
    const before = out.length;
    const now = this.#group.timeOf(shard);
    if (isKeyRead(read.kind)) {
      if (shard.excludes(read.key, this.#hasher)) writeMisplaced(out, shard.number);
      else executeGet(this.#records, shard, read, now, context, out);
    } else if (isScanRead(read.kind) || read.kind === ReadKind.count) {
      const view = this.#cached?.viewFor(store, read, shard, context) ?? store;
      (read.kind === ReadKind.count ? executeCount : executeScan)(view, shard, read, now, context, out);
    } else if (read.mapping !== undefined) {
      const view = this.#cached?.viewFor(store, read, shard, context) ?? store;
      if (shard.excludes(read.key, this.#hasher)) writeMisplaced(out, shard.number);
      else executeMappedScan(view, shard, read, now, context, out);
    } else writeRefused(out, `a read of kind ${read.kind}`);
    if (context?.isDryRun === true) return;
    shard.operations++;
    shard.trafficBytes += read.key.length + out.length - before;
  }

  /**
   * Answers a scan that names several shards of this group with one page, merged in key order.
   *
   * The page covers all named shards or none. The merge fails if a shard is not served here at the named depth and epoch, if it
   * is being restored, if a transaction locks a key that the page covers, or if too much must be read before the first record.
   * A result has one status, so it cannot say which shard failed and why. The answer is then `notMerged`. The client
   * repeats the scan with smaller sets, down to one read per shard, and each of those returns its own redirect, wait or gap.
   * A scan is told to wait for a lock only if it asks for that, or wants a stamp: its transaction would otherwise have to lock
   * every shard. Other clients would repeat the merge without limit, and it has no protection from starvation.
   *
   * By the time of a failure, `out` may hold the redirect of one shard or part of a page. Both are discarded.
   */
  #readMerged(store: StateView, read: Read, out: Writer, context: ReadContext | undefined): void {
    const steps = context?.steps;
    const paused = steps?.paused;
    if (steps !== undefined) steps.paused = undefined;
    const before = paused?.page.begin ?? out.length;
    const blockedBefore = context?.intents?.length;
    const selection = this.#admitAll(read, out);
    // A snapshot replaces the shards of a paused scan.
    const isCurrent =
      selection !== undefined && (paused === undefined || paused.shards[0] === selection.shards[0]);
    if (!isCurrent || !(paused?.run(steps) ?? this.#beginPage(store, read, selection, out, context))) {
      discardFrom(out, before, context);
      if (read.reportsLocks === true && context?.intents?.length !== blockedBefore) writeLocked(out);
      else if (read.wantsStamp === true && selection !== undefined && isLocked(selection, read))
        writeLocked(out);
      else writeStatus(out, Status.notMerged);
    } else if (steps?.paused === undefined && context?.isDryRun !== true) {
      selection.uncountedScans++;
    }
  }

  /** Returns false if the output must be discarded. */
  #beginPage(
    store: StateView,
    read: Read,
    selection: ShardSelection,
    out: Writer,
    context: ReadContext | undefined,
  ): boolean {
    const page = new MergedPage(store, this.#group, this.#recentWrites, read, context, out);
    if (compareBytes(read.key, endOf(read)) >= 0) return page.end(false);
    const more = this.#cached?.merge(page, selection, context);
    if (more !== undefined) return page.end(more);
    discardFrom(out, page.begin, context);
    return new MergedScan(
      new MergedPage(store, this.#group, this.#recentWrites, read, context, out),
      selection.shards,
    ).run(context?.steps);
  }

  /** Answers whether a range has been as in its page ever since the stamp, and no other transaction is about to change it. */
  #validate(
    read: Read,
    { stamp, attempt }: RangeValidation,
    out: Writer,
    context: ReadContext | undefined,
  ): void {
    const before = out.length;
    const selection = this.#admitAll(read, out);
    discardFrom(out, before, context);
    const hasExpiredIn = (shard: Shard): boolean =>
      isExpired(stamp.expiresAt, cutoffOf(context, this.#group.timeOf(shard)));
    const isValid =
      selection !== undefined &&
      stamp.index > 0 &&
      this.#recentWrites.isUnchanged(scannedSpan(read, undefined), stamp.index) &&
      (stamp.expiresAt === 0 || !selection.shards.some(hasExpiredIn)) &&
      !isLocked(selection, read, attempt);
    if (isValid) writeOk(out, 0);
    else writeStatus(out, Status.notMerged);
  }

  #admitAll(read: Read, out: Writer): ShardSelection | undefined {
    const otherShards = read.otherShards as Uint8Array;
    const key = namesWholeGroup(read) ? WHOLE_GROUP : read.shard;
    const known = this.#admitted.get(key);
    if (known?.epoch === read.epoch && equalBytes(known.otherShards, otherShards)) return known.selection;
    const shards = key === WHOLE_GROUP ? this.#admitGroup(otherShards) : this.#admitList(read, out);
    if (shards === undefined) return undefined;
    known?.selection.countScans();
    const selection = new ShardSelection(shards);
    this.#admitted.set(key, { epoch: read.epoch, otherShards: new Uint8Array(otherShards), selection });
    return selection;
  }

  #admitGroup(digest: Uint8Array): readonly Shard[] | undefined {
    const shards = this.#lookup.allServing();
    if (shards.length === 0 || shards.some(({ isClosed }) => isClosed)) return undefined;
    const named = shards.map(({ number, depth, epoch }) => ({ shard: number, depth, epoch }));
    return equalBytes(groupDigest(encodeOtherShards(named), this.#hasher), digest) ? shards : undefined;
  }

  #admitList(read: Read, out: Writer): readonly Shard[] | undefined {
    const shards: Shard[] = [];
    const isAdmitted = everyShard(read, (field, epoch) => {
      const shard = this.#admitRead(field, epoch, out);
      return shard !== undefined && shards.push(shard) > 0;
    });
    return isAdmitted ? shards : undefined;
  }

  /** Returns the shard that a read names, or writes why it cannot be read here. */
  #admitRead(field: number, epoch: number, out: Writer): Shard | undefined {
    // Also at format 1, in which every new group and replica of a doubled cluster starts.
    const shard = this.#lookup.find(shardOfField(field), depthOfField(field), epoch, out);
    if (shard?.isClosed !== true) return shard;
    writeRestoring(out);
    return undefined;
  }
}

/** Whether an attempt other than `own` has prepared a write in the range of a scan. Only clients of 0.8.0 name one. */
function isLocked({ locked }: ShardSelection, read: Read, own?: RangeValidation['attempt']): boolean {
  const spans = [scannedSpan(read, undefined)];
  return locked
    .flatMap(({ transactions }) => transactions?.holders(spans, []) ?? [])
    .some(({ attempt }) => attempt.seq !== own?.seq || !equalBytes(attempt.session, own.session));
}
