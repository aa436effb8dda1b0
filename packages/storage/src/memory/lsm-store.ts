import type { StateView } from '@flotilla/ports';
import type { KeyRange } from '../key-range.ts';
import { type LsmOptions, LsmStateStore } from '../lsm/lsm-state-store.ts';
import type { MemoryDisk } from '../lsm/memory-disk.ts';
import { defaultLsmTuning, type LsmTuning } from '../lsm/tuning.ts';
import { fixedStateSizes, type StateSizes } from '../memory-budget.ts';
import type { StateFile } from '../memtable/table-state-store.ts';
import { MemoryTableView } from './table-view.ts';

export interface MemoryLsmOptions
  extends Pick<LsmOptions, 'timers' | 'random' | 'log' | 'paceMs' | 'loader' | 'storageFormat'> {
  /** Delivers a completion from the disk to the process, which may be paused. */
  readonly deliver: (callback: () => void) => void;
  /** Both default to the values of production. */
  readonly tuning?: Partial<LsmTuning> | undefined;
  readonly sizes?: StateSizes | undefined;
}

/** The production state engine over a simulated disk. */
export class MemoryLsmStore extends LsmStateStore {
  /** The memtables over a {@link MemoryTableView}. Its results may be retained. */
  readonly raw: StateView;
  readonly #view: MemoryTableView;

  constructor(disk: MemoryDisk, { deliver, tuning, sizes = fixedStateSizes, ...options }: MemoryLsmOptions) {
    const catalog = disk.openCatalog((changes, done) =>
      disk.commit(changes, (failure) => deliver(() => done(failure))),
    );
    super({
      ...options,
      files: disk,
      catalog,
      runner: { run: (job, done) => disk.run(job, (result) => deliver(() => done(result))) },
      tuning: { ...defaultLsmTuning, ...tuning },
      sizes,
    });
    const view = new MemoryTableView(disk, catalog);
    const walk: StateFile['walk'] = (from, to, reverse, visit) =>
      view.scan(from, to, (key, value) => visit(key, () => value), { reverse });
    this.#view = view;
    this.raw = {
      get: (key) => this.tables.peek(key, view)?.slice(),
      scan: (from, to, visit, options) =>
        this.tables.scan({ walk }, from, to, (key, value) => visit(key.slice(), value.slice()), options),
    };
  }

  /** Reads of `raw` fail within these. */
  get corruptRanges(): readonly KeyRange[] {
    return this.#view.corruptRanges;
  }
}
