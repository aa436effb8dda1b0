import { assert } from '@flotilla/base';
import type { DryRun, LostRange, SnapshotOptions, StateCompactor, StateSnapshot } from '@flotilla/ports';
import type { KeyRange } from '../key-range.ts';
import { storageTuning } from '../limits.ts';
import type { StateSizes } from '../memory-budget.ts';
import { type Flush, type StateFile, TableStateStore } from '../memtable/table-state-store.ts';
import { TreeCompactor } from './compactor.ts';
import { JobMeter } from './jobs/job-meter.ts';
import type { BlockLoader, TableFiles } from './ports.ts';
import { DryView } from './prefetch/dry-view.ts';
import { Prefetcher } from './prefetch/prefetcher.ts';
import { NO_FORMER } from './table/entries.ts';
import { TableFormat } from './table/format.ts';
import { retryOrPostpone, retryWithPauses } from './table/read-retries.ts';
import { TableReaders } from './table/table-reader.ts';
import { ScanCosts } from './tree/scan-costs.ts';
import { StoredTree } from './tree/stored-tree.ts';
import { Tree, type TreeOptions } from './tree/tree.ts';
import { TreeReader } from './tree/tree-reader.ts';
import { TreeSnapshot } from './tree/tree-snapshot.ts';
import { type LsmStats, statsOf } from './tree/version-stats.ts';

/** Holds the indexes at which a scan stands in each run. */
const SNAPSHOT_INDEX_BYTES = 1024 * 1024;

/** An ingested range adds slices to the catalog, which is not worthwhile for fewer blocks. */
const BATCH_BLOCKS_MIN = 4;

/** The length of a generation of the record cache, in units of `idleMs`. */
const CACHE_IDLE_TIMES = 2;

export interface LsmOptions extends Omit<TreeOptions, 'files' | 'readers'> {
  readonly files: TableFiles;
  /** Reads blocks in the background. Without it, nothing is prefetched. */
  readonly loader?: BlockLoader | undefined;
  readonly sizes: StateSizes;
  /** The default interval between the starts of two flushes. */
  readonly paceMs: number;
  /** While this returns false, a commit fails an assertion. */
  readonly ready?: (() => boolean) | undefined;
  /** Returns the free space in the file system. Unlimited by default. */
  readonly vacantBytes?: (() => number) | undefined;
}

/** The state of all replicas: memtables over a log-structured merge tree. It uses only ports. */
export class LsmStateStore extends TableStateStore {
  readonly #file: TreeFile;
  readonly #compactor: TreeCompactor;
  readonly #loader: BlockLoader | undefined;
  readonly #prefetcher: Prefetcher | undefined;

  constructor(options: LsmOptions) {
    const jobs = new JobMeter(options.runner);
    const file = new TreeFile({ ...options, runner: jobs });
    super(file, options.timers, options.paceMs, options.sizes);
    this.#file = file;
    const { loader, sizes, timers, tuning, vacantBytes = () => Number.POSITIVE_INFINITY } = options;
    const { tree, readers, stored } = file;
    const view = new DryView(this.tables, new StoredTree(tree, readers));
    this.cache.ageWith({ timers, intervalMs: CACHE_IDLE_TIMES * tuning.idleMs });
    this.#loader = loader;
    this.#prefetcher =
      loader && new Prefetcher({ tree, view, readers, loader, timers, cacheBytes: sizes.leafCacheBytes });
    const traffic = () => ({
      putBytes: this.putBytes,
      readBytes: readers.readBytes,
      returnedBytes: stored.returnedBytes,
    });
    const whenDurable = (done: () => void): void => this.whenDurable(done);
    this.#compactor = new TreeCompactor({ tree, traffic, jobs, timers, tuning, vacantBytes, whenDurable });
  }

  get compactor(): StateCompactor {
    return this.#compactor;
  }

  get isCold(): boolean {
    return this.#file.tree.version.length > 0 && this.#loader?.isUncached() === true;
  }

  prefetch(keys: readonly Uint8Array[], done: () => void, dryRuns: readonly DryRun[] = []): boolean {
    return this.#prefetcher?.add([...keys, ...dryRuns], done) ?? false;
  }

  lostRanges(): readonly LostRange[] {
    return this.#file.tree.unreadable.lost;
  }

  /** For a conversion: makes all reads of a range fail until it is released. Durable with the next commit. */
  markCorrupt(range: KeyRange): void {
    this.#file.tree.markCorrupt(range);
  }

  /** Merges what is durable into one run. `done` is not called if the store fails or closes first. */
  mergeAll(done: () => void): void {
    this.#file.tree.mergeAll(done);
  }

  /** Starts merges that free space, when the disk has become short of it. */
  freeSpace(): void {
    this.#file.tree.freeSpace();
  }

  /** Replaces `indexCacheBytes` of the sizes. */
  limitIndexCache(bytes: number): void {
    this.#file.readers.limitIndexCache(bytes);
  }

  stats(): LsmStats & { readonly corruptRanges: number } {
    return { ...statsOf(this.#file.tree.version), corruptRanges: this.lostRanges().length };
  }

  /** Writes what was committed; what is not committed is dropped. */
  stop(done: () => void): void {
    this.flush();
    this.cache.ageWith(undefined);
    this.#prefetcher?.close();
    this.#file.close(done);
    this.#compactor.check();
  }
}

class TreeFile implements StateFile {
  readonly tree: Tree;
  readonly stored: StoredTree;
  readonly heads: StoredTree['heads'];
  readonly batchBytesMin: number;
  readonly #options: LsmOptions;
  readonly readers: TableReaders;
  /** Has its own buffers, because the value of a write may be borrowed from the last read. */
  readonly #lengthReader: TreeReader;
  readonly #snapshots = new Set<TreeSnapshot>();

  constructor(options: LsmOptions) {
    const { files, sizes, tuning } = options;
    this.#options = options;
    const { leafCacheBytes: blockCacheBytes, indexCacheBytes = blockCacheBytes } = sizes;
    const limits = { blockCacheBytes, indexCacheBytes, openFilesMax: tuning.openFilesMax };
    this.readers = new TableReaders(files, limits, retryWithPauses(files));
    this.tree = new Tree({ ...options, files: files.list(), readers: this.readers });
    const costs = new ScanCosts(this.tree);
    this.stored = new StoredTree(this.tree, this.readers, costs);
    this.heads = this.stored.heads;
    this.#lengthReader = new TreeReader(this.readers);
    this.batchBytesMin = BATCH_BLOCKS_MIN * tuning.blockBytes;
  }

  get hasFailed(): boolean {
    return this.tree.hasFailed;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.stored.get(key);
  }

  lengthOf(key: Uint8Array): number | undefined {
    if (this.tree.format === TableFormat.plain) return undefined;
    const { readers } = this;
    const lookUp = (): number | undefined =>
      readers.unlessUnreadable(
        () => this.#lengthReader.get(this.tree.version, key, true)?.length ?? NO_FORMER,
      );
    // An exact count is not worth a wait on the event loop.
    return this.#options.loader?.isUncached() === true ? readers.unlessUncached(lookUp) : lookUp();
  }

  walk(...[from, to, reverse, visit, isBulk]: Parameters<StateFile['walk']>): void {
    this.stored.walk(from, to, reverse, visit, isBulk);
  }

  write(flush: Flush): void {
    this.tree.flush(flush);
  }

  assertOpen(): void {
    assert(!this.tree.isClosing, 'cannot commit to a closed store');
    assert(
      this.#options.ready?.() !== false,
      'the data directory has no identity yet; establish it before any commit',
    );
  }

  snapshot(options?: SnapshotOptions): StateSnapshot | undefined {
    if (this.#snapshots.size >= storageTuning.snapshotsMax) return undefined;
    const retry = options?.failsFast === true ? retryOrPostpone(this.#options.files) : undefined;
    const unpin = this.tree.pin(() => snapshot.evict());
    // The store's caches would hide corruption on the disk from the scrub.
    const snapshot: TreeSnapshot = new TreeSnapshot(
      this.tree.version,
      new TreeReader(this.readers.withOwnCache(SNAPSHOT_INDEX_BYTES, retry)),
      this.#options.timers,
      () => {
        this.#snapshots.delete(snapshot);
        unpin();
      },
    );
    this.#snapshots.add(snapshot);
    return snapshot;
  }

  release(from: Uint8Array, to: Uint8Array): void {
    this.tree.release(from, to);
  }

  close(done: () => void): void {
    for (const snapshot of this.#snapshots) snapshot.close();
    this.tree.close(() => {
      this.readers.close();
      done();
    });
  }
}
