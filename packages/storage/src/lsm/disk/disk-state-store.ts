import { randomInt } from 'node:crypto';
import type { LogSink, Timers } from '@flotilla/ports';
import { DescriptorReserve, RESERVED_DESCRIPTORS } from '../../datadir/descriptor-reserve.ts';
import type { SpaceRetry } from '../../datadir/disk-reserve.ts';
import { openFilesLimit, openTablesMax, readThreadsMax } from '../../datadir/process-limits.ts';
import { flushLimits } from '../../limits.ts';
import type { LmdbEnvironment } from '../../lmdb/environment.ts';
import { fixedStateSizes, type StateSizes } from '../../memory-budget.ts';
import { WorkerRunner } from '../jobs/worker-runner.ts';
import { LsmStateStore } from '../lsm-state-store.ts';
import type { TableSpace } from '../ports.ts';
import { ReadLatency } from '../prefetch/read-latency.ts';
import { ThreadLoader } from '../prefetch/thread-loader.ts';
import { Catalog } from '../tree/catalog.ts';
import { defaultLsmTuning, type LsmTuning } from '../tuning.ts';
import { DirectoryFiles } from './directory-files.ts';
import { LmdbCatalog, readCatalog } from './lmdb-catalog.ts';
import { TableGuard } from './table-guard.ts';

export interface DiskStateOptions {
  readonly timers: Timers;
  /** Receives failed jobs and corrupt tables. */
  readonly log?: LogSink | undefined;
  /** While this returns false, a commit fails an assertion. */
  readonly ready?: () => boolean;
  /** Returns the free space in the file system. Unlimited by default. */
  readonly vacantBytes?: () => number;
  /** Reports free space, and retries writes that lack it. Without it, a commit of the catalog fails on a full disk. */
  readonly space?: (TableSpace & SpaceRetry) | undefined;
  /** Returns the durable storage format. By default, tables are written as in version 0.3.0. */
  readonly storageFormat?: () => number;
  readonly paceMs?: number;
  readonly sizes?: StateSizes | undefined;
  readonly tuning?: Partial<LsmTuning> | undefined;
}

/** The state of all replicas in a directory, which holds the tables and the LMDB environment of their catalog. */
export class DiskStateStore extends LsmStateStore {
  readonly environment: LmdbEnvironment;
  readonly tableGuard: TableGuard;
  readonly #catalog: LmdbCatalog;
  readonly #runner: WorkerRunner;
  readonly #loader: ThreadLoader;
  readonly #descriptors: DescriptorReserve;

  /** Takes over the environment, unless it throws `CorruptionError` for a corrupt catalog. */
  constructor(environment: LmdbEnvironment, options: DiskStateOptions) {
    const { timers, sizes = fixedStateSizes, log = { log: () => {} } } = options;
    const entries = readCatalog(environment.pages());
    const latency = new ReadLatency(
      () => performance.now(),
      () => process.resourceUsage().fsRead,
    );
    const descriptors = new DescriptorReserve(environment.path);
    const files = new DirectoryFiles(environment.path, latency, descriptors);
    const openFilesMax = openTablesMax(openFilesLimit()) - RESERVED_DESCRIPTORS;
    const threadsMax = Math.min(sizes.readThreadsMax ?? 1, readThreadsMax(openFilesLimit()));
    const loader = new ThreadLoader({ directory: environment.path, threadsMax, log }, latency);
    const catalog = new Catalog(entries, (changes, done) => store.commit(changes, done));
    const store = new LmdbCatalog(environment, options.space);
    const runner = new WorkerRunner(environment.path, log);
    super({
      files,
      catalog,
      runner,
      loader,
      storageFormat: options.storageFormat,
      // The last flush must also proceed during a shutdown, when the store's timers have stopped.
      timers: {
        set: (ms, callback) => timers.set(ms, callback),
        clear: (id) => timers.clear(id),
        soon: setImmediate,
      },
      random: { u32: () => randomInt(2 ** 32) },
      log,
      tuning: { ...defaultLsmTuning, openFilesMax, ...options.tuning },
      sizes,
      paceMs: options.paceMs ?? flushLimits.paceMs,
      ready: options.ready,
      vacantBytes: options.vacantBytes,
      space: options.space,
    });
    this.environment = environment;
    this.tableGuard = new TableGuard(environment.path, catalog);
    this.#catalog = store;
    this.#runner = runner;
    this.#loader = loader;
    this.#descriptors = descriptors;
    descriptors.refill();
  }

  /** Writes what was committed and then closes the files; what is not committed is dropped. */
  async close(): Promise<void> {
    await new Promise<void>((resolve) => this.stop(resolve));
    this.tableGuard.close();
    this.#descriptors.close();
    await Promise.all([this.#runner.close(), this.#loader.close()]);
    await this.#catalog.close();
  }
}
