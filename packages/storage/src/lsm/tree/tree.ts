import { assert } from '@flotilla/base';
import type { LogSink, MergeScheduler, Random, TimerId, Timers } from '@flotilla/ports';
import type { KeyRange } from '../../key-range.ts';
import { storageTuning } from '../../limits.ts';
import type { Flush } from '../../memtable/table-state-store.ts';
import type { Job, JobResult, JobRunner } from '../jobs/jobs.ts';
import { BOUND_BYTES_MAX, isEmptyRange } from '../keys.ts';
import type { TableSpace } from '../ports.ts';
import { type TableFormat, type TableIdentity, tableFormatOf } from '../table/format.ts';
import type { TableReaders } from '../table/table-reader.ts';
import type { LsmTuning } from '../tuning.ts';
import type { Catalog } from './catalog.ts';
import { BYTES_PER_KEY_MAX, FlushSource } from './flush-source.ts';
import { IngestSource } from './ingest-source.ts';
import { mayDelayMerges, stepsBeforeFlush } from './merge-policy.ts';
import { type FullMerge, MergeQueue, type PlannedStep } from './merge-queue.ts';
import { Pins } from './pins.ts';
import { UnreadableRanges } from './unreadable-ranges.ts';
import {
  ALL_RUNS,
  bytesOf,
  corruptSlice,
  type Edit,
  edited,
  type Locate,
  overlapping,
  type RunSpan,
  type Slice,
  slicesOf,
  tablesOf,
  type Version,
} from './version.ts';

/** After a job has filled the disk, this many retries are skipped unless there is ample space for it. */
const SKIPPED_RETRIES = 30;

export interface TreeOptions {
  readonly catalog: Catalog;
  /** The table files that exist at startup. */
  readonly files: readonly number[];
  readonly readers: TableReaders;
  readonly runner: JobRunner;
  readonly timers: Timers;
  readonly random: Pick<Random, 'u32'>;
  readonly log: LogSink;
  readonly tuning: LsmTuning;
  /** Returns the durable storage format, which never decreases. By default, tables are written as in version 0.3.0. */
  readonly storageFormat?: (() => number) | undefined;
  /** Reports the free disk space. Without it, space is never short, and jobs are always tried. */
  readonly space?: TableSpace | undefined;
}

/**
 * Performs every change of the durable state: flushes, merge steps, releases and the removal of files.
 *
 * It runs one operation at a time, so none can invalidate the inputs of another. Each is bounded, so a flush never waits
 * long. An operation first makes its tables durable and then commits the catalog. A file is removed only when neither the
 * committed version nor a pinned one names it.
 *
 * A failed job loses nothing, because its inputs still exist, and is repeated. A failed catalog commit is final.
 */
export class Tree {
  readonly unreadable: UnreadableRanges;
  readonly #options: TreeOptions;
  readonly #merges: MergeQueue;
  readonly #flushes: Flush[] = [];
  readonly #releases: KeyRange[] = [];
  readonly #corruptRanges: KeyRange[] = [];
  readonly #pins = new Pins();
  /** Table files that may exist. */
  readonly #files: Set<number>;
  #isBusy = false;
  #stepsSinceFlush = 0;
  #hasCheckedSinceFlush = false;
  /** The kind of the last job if it failed. Other work then goes first, because it may free space. */
  #failedJob: Job['kind'] | undefined;
  readonly #skippedRetries = { write: 0, merge: 0, check: 0, remove: 0 };
  #isIdle = false;
  #allowsIdleMerges = true;
  #scheduler: MergeScheduler | undefined;
  /** The scheduler has allowed one merge step. */
  #isMergeGranted = false;
  #idleTimer: TimerId | undefined;
  #retryTimer: TimerId | undefined;
  #failure: Error | undefined;
  #closed: (() => void) | undefined;

  constructor(options: TreeOptions) {
    this.#options = options;
    this.unreadable = new UnreadableRanges(options, () => this.#wake());
    this.#merges = new MergeQueue(
      options.tuning,
      () => options.space?.isShort === true,
      () => this.format,
    );
    this.#files = new Set(options.files);
    this.#restartIdleTimer();
    this.#wake();
  }

  get version(): Version {
    return this.#options.catalog.version;
  }

  /** The runs that count for the choice of merges and for backpressure. */
  get mergeable(): Version {
    return this.unreadable.scope.mergeable;
  }

  /** The format of new tables. */
  get format(): TableFormat {
    return tableFormatOf(this.#options.storageFormat?.() ?? 0);
  }

  get hasFailed(): boolean {
    return this.#failure !== undefined;
  }

  get isClosing(): boolean {
    return this.#closed !== undefined;
  }

  /**
   * Adds the writes of a sealed memtable as the newest run, and its ingested records to the oldest. Flushes become durable
   * atomically and in order.
   */
  flush(flush: Flush): void {
    this.#flushes.push(flush);
    this.#wake();
  }

  /** Removes a range from all runs, before any flush that has not begun. */
  release(from: Uint8Array, to: Uint8Array): void {
    const range = { from: from.slice(0, BOUND_BYTES_MAX), to: to.slice(0, BOUND_BYTES_MAX) };
    if (!isEmptyRange(range)) this.#releases.push(range);
    this.#wake();
  }

  /** Makes all reads of a range fail until it is released, before any flush that has not begun. */
  markCorrupt(range: KeyRange): void {
    this.#corruptRanges.push(range);
    this.#wake();
  }

  mergeRuns(runs: RunSpan): void {
    this.#merges.addRuns(runs);
    this.#wake();
  }

  mergeRange(runs: RunSpan, range: KeyRange): void {
    this.#merges.addRange(runs, range);
    this.#wake();
  }

  /** Merges the current runs into one. `done` is not called if the tree fails or closes first. */
  mergeAll(done: () => void): FullMerge {
    this.#wake();
    return this.#merges.addFull(this.version, () => this.#options.timers.soon(done));
  }

  /** Affects only merges that have not begun. */
  allowIdleMerges(isAllowed: boolean): void {
    if (isAllowed && !this.#allowsIdleMerges) this.#wake();
    this.#allowsIdleMerges = isAllowed;
  }

  scheduleMerges(scheduler: MergeScheduler): void {
    this.#scheduler = scheduler;
  }

  get debtBytes(): number {
    return this.#merges.debtBytes(this.mergeable);
  }

  /** The files that may exist although the current version does not name them. */
  unusedFiles(): number[] {
    const live = tablesOf([this.version]);
    return [...this.#files.difference(live)];
  }

  /** Keeps the files of the current version until the returned function is called. `evict` demands that call. */
  pin(evict: () => void): () => void {
    const remove = this.#pins.add(this.version, evict);
    return () => {
      remove();
      this.#wake();
    };
  }

  /** Starts whatever has become due because disk space is short. */
  freeSpace(): void {
    this.#wake();
  }

  /** Completes the pending flushes and releases, without repeating a failed one, and abandons the merges. */
  close(done: () => void): void {
    assert(!this.isClosing, 'the store is already closed');
    const { timers } = this.#options;
    this.#closed = done;
    if (this.#idleTimer !== undefined) timers.clear(this.#idleTimer);
    if (this.#retryTimer !== undefined) {
      timers.clear(this.#retryTimer);
      this.#isBusy = false;
    }
    this.#wake();
  }

  #wake(): void {
    if (this.#isBusy) return;
    this.#isBusy = true;
    this.#options.timers.soon(() => this.#next());
  }

  /** Starts the most urgent operation, which calls this again when it has ended. */
  #next(): void {
    if (this.#failure !== undefined) {
      while (this.#flushes.length > 0) this.#flushes.shift()?.done(this.#failure);
    } else if (
      this.#release() ||
      this.#markCorrupt() ||
      this.#removeFiles() ||
      this.#checkUnreadable() ||
      this.#flushOrMerge()
    )
      return;
    else if (this.#failedJob === 'remove' && !this.isClosing) {
      // No other work is waiting, so the removal can be repeated.
      this.#failedJob = undefined;
      if (this.#removeFiles()) return;
    }
    this.#isBusy = this.isClosing;
    if (this.isClosing) this.unreadable.close();
    this.#closed?.();
  }

  #release(): boolean {
    if (this.#releases.length === 0) return false;
    this.#restartIdleTimer();
    this.#apply(this.#releases.splice(0).map((range) => ({ runs: ALL_RUNS, range, slices: [] })));
    return true;
  }

  #markCorrupt(): boolean {
    const ranges = this.#corruptRanges.splice(0).filter((range) => !isEmptyRange(range));
    const [first] = ranges;
    if (first === undefined) return false;
    const id = this.#options.catalog.nextNumber();
    const runs = { newest: id, oldest: id };
    const edits = ranges.map((range) => ({ runs, range, slices: [corruptSlice(range)] }));
    const start: Version = [{ id, slices: [corruptSlice(first)] }, ...this.version];
    this.#commit(edits.reduce((version, edit) => edited(version, edit, () => undefined), start));
    return true;
  }

  #removeFiles(): boolean {
    if (this.#options.space?.isShort === true)
      this.#pins.limit(this.version, storageTuning.snapshotSpareBytes);
    const live = tablesOf([this.version, ...this.#pins.versions]);
    const numbers = [...this.#files.difference(live)];
    if (numbers.length === 0 || this.#failedJob === 'remove') return false;
    for (const number of numbers) this.#options.readers.forget(number);
    this.#run({ kind: 'remove', numbers }, () => {
      for (const number of numbers) this.#files.delete(number);
      this.#next();
    });
    return true;
  }

  /**
   * Starts the check of an unreadable range, if one is due. A check can take long on a failing disk, so at most one
   * precedes a waiting flush.
   */
  #checkUnreadable(): boolean {
    if (this.isClosing || (this.#flushes.length > 0 && this.#hasCheckedSinceFlush)) return false;
    const superseded = this.unreadable.supersededKey();
    const check = this.unreadable.dueCheck();
    if (superseded !== undefined) this.#apply([superseded]);
    else if (check === undefined) return false;
    else {
      this.#hasCheckedSinceFlush = true;
      this.#run({ kind: 'check', inputs: [{ slices: check.slices }], range: check.range }, (result) => {
        check.ended(result.kind === 'unreadable' ? result : undefined);
        this.#next();
      });
    }
    return true;
  }

  #flushOrMerge(): boolean {
    const [flush] = this.#flushes;
    const mustWait = flush === undefined || this.#stepsSinceFlush < this.#stepsBefore(flush);
    const scheduler = flush === undefined && this.#mayDelayMerges ? this.#scheduler : undefined;
    if (scheduler !== undefined && !this.#isMergeGranted) {
      scheduler.request(this.#onMergeGranted);
      return false;
    }
    if (scheduler !== undefined) this.#isMergeGranted = false;
    const isIdle = this.#isIdle && this.#allowsIdleMerges;
    const step = mustWait && !this.isClosing ? this.#merges.next(this.unreadable.scope, isIdle) : undefined;
    if (step !== undefined) this.#merge(step, scheduler);
    else if (flush !== undefined) {
      this.#stepsSinceFlush = 0;
      this.#hasCheckedSinceFlush = false;
      const { bytes, batches } = flush.table;
      if (this.#mayStart('write', bytes + batches.bytes))
        this.#ingest(flush, new IngestSource(batches.all, this.#options.tuning.tableBytes), []);
    }
    return step !== undefined || flush !== undefined;
  }

  get #mayDelayMerges(): boolean {
    const { tuning, space } = this.#options;
    return !this.isClosing && space?.isShort !== true && mayDelayMerges(this.mergeable, tuning);
  }

  readonly #onMergeGranted = (): void => {
    this.#isMergeGranted = true;
    this.#wake();
  };

  /**
   * Whether there is enough space to try a job. `bytes` is the size of the input. The output may be far smaller, so
   * a job that may not fit is still tried now and then.
   */
  #mayStart(kind: 'write' | 'merge', bytes: number): boolean {
    // A table also has an index, and its last entry may be large.
    const margin = this.#skippedRetries[kind] === 0 ? 9 / 8 : 2;
    if (bytes === 0 || this.#options.space?.provide(Math.ceil(margin * bytes)) !== false) return true;
    this.#pins.limit(this.version, 0);
    if (this.#skippedRetries[kind] === 0 || this.isClosing) return true;
    this.#skippedRetries[kind]--;
    this.#retryLater(kind, true);
    return false;
  }

  #stepsBefore({ table }: Flush): number {
    const steps = stepsBeforeFlush(this.mergeable.length, table.bytes, this.#options.tuning);
    if (this.#failedJob === 'write') return Math.max(1, steps);
    return this.#failedJob === 'merge' && Number.isFinite(steps) ? 0 : steps;
  }

  /**
   * The first part of a flush. An ingested range had no keys, so all runs can drop what they hold there: only tombstones and
   * the values that these hide. Its table then overlaps nothing and can join the oldest run, where no merge is due for it.
   */
  #ingest(flush: Flush, source: IngestSource, edits: readonly Edit[]): void {
    const { timers, tuning } = this.#options;
    if (source.isDone) {
      this.#write(flush, new FlushSource(flush.table, tuning.tableBytes), [], edits);
      return;
    }
    const table = source.copy(tuning.flushKeysPerTurn * BYTES_PER_KEY_MAX);
    if (table === undefined) {
      timers.soon(() => this.#ingest(flush, source, edits));
      return;
    }
    const { entries, parts, ranges } = table;
    this.#run({ kind: 'write', entries, parts, identity: this.#newTable(), shape: tuning }, (result) => {
      assert(result.kind === 'done', 'a flush reads no table');
      const slices = slicesOf(result.written);
      const added = ranges.map((range) => ({ runs: ALL_RUNS, range, slices: overlapping(slices, range) }));
      this.#ingest(flush, source, [...edits, ...added]);
    });
  }

  #write(flush: Flush, source: FlushSource, slices: readonly Slice[], ingested: readonly Edit[]): void {
    const { catalog, timers, tuning } = this.#options;
    if (source.isDone) {
      this.#options.space?.resumed(this);
      this.#restartIdleTimer();
      const needsRun = this.version.length === 0 && ingested.length > 0;
      const older = this.#edited(
        needsRun ? [{ id: catalog.nextNumber(), slices: [] }] : this.version,
        ingested,
      );
      const added = slices.length === 0 ? undefined : { id: catalog.nextNumber(), slices };
      this.#commit(added === undefined ? older : [added, ...older], () => {
        this.#flushes.shift();
        flush.done(undefined);
      });
      return;
    }
    const entries = source.copy(tuning.flushKeysPerTurn);
    if (entries === undefined) timers.soon(() => this.#write(flush, source, slices, ingested));
    else {
      this.#run({ kind: 'write', entries, identity: this.#newTable(), shape: tuning }, (result) => {
        assert(result.kind === 'done', 'a flush reads no table');
        this.#write(flush, source, [...slices, ...slicesOf(result.written)], ingested);
      });
    }
  }

  #merge(
    { runs, range, moved, inputs, dropsTombstones, advance }: PlannedStep,
    scheduler?: MergeScheduler,
  ): void {
    const { tuning } = this.#options;
    this.#stepsSinceFlush++;
    if (moved !== undefined) {
      this.#apply([{ runs, range, slices: moved }], () => advance(range.to));
      return;
    }
    const parts = inputs.map(({ slices }) => ({ slices: overlapping(slices, range) }));
    const sources = parts.flatMap(({ slices }) => slices);
    if (!this.#mayStart('merge', Math.min(bytesOf(sources), tuning.tableBytes))) return;
    const output = { identity: this.#newTable(sources), shape: tuning };
    const ended = scheduler?.measure();
    this.#run({ kind: 'merge', inputs: parts, range, dropsTombstones, ...output }, (result) => {
      ended?.();
      if (result.kind === 'unreadable') {
        this.unreadable.add(result);
        this.#next();
        return;
      }
      const to = result.end ?? range.to;
      this.#apply([{ runs, range: { from: range.from, to }, slices: slicesOf(result.written) }], () =>
        advance(to),
      );
    });
  }

  #newTable(sources: readonly Slice[] = []): TableIdentity {
    const number = this.#options.catalog.nextNumber();
    this.#files.add(number);
    // An older format could not hold the value blocks of a source.
    const format = sources.reduce(
      (newest, { table }) => (table && table.format > newest ? table.format : newest),
      this.format,
    );
    return { number, format, salt: this.#options.random.u32() };
  }

  /** Runs a job. After a failure, the operation is abandoned and chosen again later. */
  #run(job: Job, done: (result: Exclude<JobResult, { kind: 'failed' }>) => void): void {
    const { runner, log } = this.#options;
    runner.run(job, (result) => {
      if (result.kind !== 'failed') {
        // Removing the partial file of a failed job says nothing about the next attempt.
        if (job.kind === 'write' || job.kind === 'merge') this.#failedJob = undefined;
        this.#skippedRetries[job.kind] = 0;
        done(result);
        return;
      }
      log.log('warn', 'state-job-failed', { job: job.kind, why: result.message });
      this.#failedJob = job.kind;
      if (this.isClosing) {
        if (job.kind === 'write')
          this.#failure = new Error(`the state could not be flushed: ${result.message}`);
        this.#next();
        return;
      }
      if (result.isDiskFull === true) this.#skippedRetries[job.kind] = SKIPPED_RETRIES;
      this.#retryLater(job.kind, result.isDiskFull === true);
    });
  }

  #retryLater(kind: Job['kind'], isDiskFull: boolean): void {
    const { timers, tuning, space } = this.#options;
    this.#failedJob = kind;
    const holdsFlush =
      kind === 'write' || (this.#flushes.length > 0 && this.mergeable.length >= tuning.runsMax);
    if (isDiskFull && holdsFlush) space?.waits(this);
    // Newer tombstones may make the output fit.
    if (isDiskFull && kind === 'merge') this.#merges.dropAutomatic();
    this.#retryTimer = timers.set(tuning.retryMs, () => {
      this.#retryTimer = undefined;
      this.#next();
    });
  }

  #apply(edits: readonly Edit[], committed?: () => void): void {
    this.#commit(this.#edited(this.version, edits), committed);
  }

  #edited(start: Version, edits: readonly Edit[]): Version {
    const { readers } = this.#options;
    const locate: Locate = (table, key) => readers.unlessUnreadable(() => readers.of(table).offsetOf(key));
    return edits.reduce((version, edit) => edited(version, edit, locate), start);
  }

  #commit(next: Version, committed?: () => void): void {
    const { version } = this;
    const ended = (failure: Error | undefined): void => {
      this.#failure = failure;
      if (failure === undefined) committed?.();
      this.#next();
    };
    if (next.length === version.length && next.every((run, at) => run === version[at])) ended(undefined);
    else this.#options.catalog.commit(next, ended);
  }

  #restartIdleTimer(): void {
    const { timers, tuning } = this.#options;
    this.#isIdle = false;
    if (this.#idleTimer !== undefined) timers.clear(this.#idleTimer);
    if (this.isClosing) return;
    this.#idleTimer = timers.set(tuning.idleMs, () => {
      this.#isIdle = true;
      this.#wake();
    });
  }
}
