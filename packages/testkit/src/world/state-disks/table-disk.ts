import type { Prng } from '@flotilla/base';
import type { StateView } from '@flotilla/ports';
import {
  MemoryDisk,
  type MemoryLsmOptions,
  MemoryLsmStore,
  MemoryTableView,
  type MemoryWorld,
} from '@flotilla/storage';
import type { IoErrors, OpenState, StateDisk, StateProcess } from './state-disk.ts';

export interface TableSettings extends Pick<MemoryLsmOptions, 'paceMs' | 'tuning' | 'sizes'> {
  /** The probability that a write, a sync or a removal of a table fails with `EIO`. */
  readonly failureRate?: number;
  /** If set, the page cache counts as cold, and loading a batch of blocks takes up to this long. */
  readonly loadMsMax?: number | undefined;
}

const KIB = 1024;

/** Sizes at which the few records of a run fill several runs of tables, and overflow every cache. */
export function drawTinyTables(random: Prng): Omit<TableSettings, 'paceMs'> {
  const pick = (...values: number[]): number => values[random.below(values.length)] as number;
  const tableBytes = pick(2, 8, 32) * KIB;
  const mergeWidth = pick(2, 3, 4);
  const failureRate = pick(0, 0, 0.002, 0.02);
  const settings = {
    loadMsMax: random.chance(0.25) ? pick(1, 5) : undefined,
    tuning: {
      blockBytes: pick(128, 512, KIB),
      blockEntriesMax: pick(4, 16),
      sectionBlocks: pick(3, 16),
      tableBytes,
      mergeWidth,
      smallRunBytes: tableBytes / 2,
      runsSlowdown: mergeWidth + 1,
      runsMax: 2 * mergeWidth + 1,
      idleMs: pick(500, 3_000),
      retryMs: pick(10, 100),
      flushKeysPerTurn: pick(16, 256),
      openFilesMax: pick(2, 64),
    },
    sizes: {
      memtableBytes: pick(32, 128, 1_024) * KIB,
      cacheBytes: pick(4, 256) * KIB,
      indexCacheBytes: pick(8, 256) * KIB,
      leafCacheBytes: pick(4, 256) * KIB,
    },
  };
  // A failure restarts the whole flush, which here can have hundreds of tables instead of a few.
  const failureRateMax = (0.1 * tableBytes) / settings.sizes.memtableBytes;
  return { ...settings, failureRate: Math.min(failureRate, failureRateMax) };
}

/** Table files and their catalog, on which a process runs the production state engine. */
export class TableDisk implements StateDisk {
  readonly #disk: MemoryDisk;
  readonly #random: Prng;
  readonly #settings: TableSettings;

  constructor(device: MemoryWorld, random: Prng, settings: TableSettings) {
    this.#disk = new MemoryDisk(device.timers, random, device);
    this.#disk.failureRate = settings.failureRate ?? 0;
    this.#random = random;
    this.#settings = settings;
  }

  get raw(): StateView {
    return new MemoryTableView(this.#disk);
  }

  open({ timers, gate, log, storageFormat }: StateProcess): OpenState {
    const deliver = (callback: () => void): void => gate.enter(callback);
    const random = this.#random;
    const { paceMs, tuning, sizes, loadMsMax } = this.#settings;
    const loader: MemoryLsmOptions['loader'] =
      loadMsMax === undefined
        ? undefined
        : {
            isUncached: () => true,
            load: (reads, done) =>
              timers.set(random.unit() * loadMsMax, () => {
                this.#disk.load(reads);
                done();
              }),
          };
    return new MemoryLsmStore(this.#disk, {
      paceMs,
      tuning,
      sizes,
      loader,
      storageFormat,
      timers,
      log,
      deliver,
      random,
    });
  }

  crash(): void {
    this.#disk.crash();
  }

  powerCut(): void {
    this.#disk.losePower();
  }

  stall(): void {
    this.#disk.stall();
  }

  resume(): void {
    this.#disk.resume();
  }

  failNextCommit(): void {
    this.#disk.failNextCommit();
  }

  setIoErrors(errors: IoErrors | undefined): void {
    const disk = this.#disk;
    let { pausedMs } = disk;
    disk.failureRate = errors === 'outage' ? 1 : (this.#settings.failureRate ?? 0);
    disk.failsRead = (_number, isProbe) => {
      const hasWaited = disk.pausedMs > pausedMs;
      pausedMs = disk.pausedMs;
      return errors === 'outage' || (errors === 'brief' && !hasWaited) || (errors === 'blocks' && !isProbe);
    };
  }

  /** Corrupts one byte of the key's data block, or any byte of its table, whose indexes all its replicas share. */
  corrupt(key: Uint8Array, lose: (keys: readonly Uint8Array[]) => boolean): void {
    const random = this.#random;
    const { table, block, ranges } = new MemoryTableView(this.#disk).locate(key);
    const { number, offset, bytes } =
      random.chance(0.3) && lose(ranges.map(({ from }) => from)) ? table : block;
    const at = offset + random.below(bytes);
    if (random.chance(0.3)) this.#disk.makeUnreadable(number, at);
    else this.#disk.flipBit(number, at, random.below(8));
  }

  copyTo(device: MemoryWorld): StateDisk {
    const copy = new TableDisk(device, this.#random, this.#settings);
    copy.#disk.copyFrom(this.#disk);
    return copy;
  }

  leftovers(): readonly string[] {
    const { tableNumbers } = new MemoryTableView(this.#disk);
    const unused = this.#disk.list().filter((number) => !tableNumbers.includes(number));
    return unused.length === 0 ? [] : [`the files of ${unused.length} unused tables remain`];
  }
}
