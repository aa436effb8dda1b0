import { assert } from '@flotilla/base';
import type { StateSnapshot } from '@flotilla/ports';
import { checkpointLimits, storageTuning } from '../limits.ts';
import { BYTES_PER_KEY } from '../memory-budget.ts';
import {
  type MemtablePolicy,
  type StateFile,
  TableStateStore,
  type TableWrite,
} from '../memtable/table-state-store.ts';
import type { LsmSizes } from './lsm-sizes.ts';
import type { CatalogStore, TableFiles } from './ports.ts';
import { TableReaders } from './table/table-reader.ts';
import { Catalog } from './tree/catalog.ts';
import { excessBytes } from './tree/merge-policy.ts';
import { Tree, type TreeOptions } from './tree/tree.ts';
import { TreeReader } from './tree/tree-reader.ts';
import { TreeSnapshot } from './tree/tree-snapshot.ts';
import { tablesOf } from './tree/version.ts';

export interface LsmOptions extends Pick<TreeOptions, 'runner' | 'timers' | 'random' | 'log' | 'tuning'> {
  readonly files: TableFiles;
  readonly catalog: CatalogStore;
  readonly sizes: LsmSizes;
  /** The default interval between the starts of two flushes. */
  readonly paceMs: number;
}

export interface LsmStats {
  readonly runs: number;
  readonly tables: number;
  readonly tableBytes: number;
  /** An upper estimate of what a full merge would free. */
  readonly excessBytes: number;
  readonly corruptRanges: number;
}

/** The state of all replicas: memtables over a log-structured merge tree. It uses only ports. */
export class LsmStateStore extends TableStateStore {
  readonly #file: TreeFile;

  /** Throws `CorruptionError` if the catalog is corrupt. */
  constructor(options: LsmOptions) {
    const file = new TreeFile(options);
    const { timers, paceMs, sizes } = options;
    super(file, timers, paceMs, { cacheBytes: sizes.cacheBytes, policy: policyOf(sizes.memtableBytes) });
    this.#file = file;
  }

  /** A flush costs the same whether or not its range was empty. */
  override filled(): void {}

  /** Merges what is durable into one run. `done` is not called if the store fails or closes first. */
  mergeAll(done: () => void): void {
    this.#file.tree.mergeAll(done);
  }

  stats(): LsmStats {
    const { version } = this.#file.tree;
    const tables = [...tablesOf([version]).values()];
    return {
      runs: version.length,
      tables: tables.length,
      tableBytes: tables.reduce((sum, { bytes }) => sum + bytes, 0),
      excessBytes: excessBytes(version),
      corruptRanges: version.flatMap(({ slices }) => slices).filter(({ table }) => table === undefined)
        .length,
    };
  }

  /** Writes what was committed; what is not committed is dropped. */
  close(done: () => void): void {
    this.flush();
    this.#file.close(done);
  }
}

/** A flush costs the same per byte at any size, and a larger one saves merges. */
function policyOf(memtableBytes: number): MemtablePolicy {
  const isFull: MemtablePolicy['isFull'] = ({ bytes, keyCount }) =>
    Math.max(bytes, keyCount * BYTES_PER_KEY) >= memtableBytes;
  return {
    isFull,
    isSharingPages: (table) => !isFull(table),
    writtenBytesMax: Math.max(checkpointLimits.writtenBytesMax, memtableBytes),
    exceedsDisk: () => false,
    syncing: () => () => {},
  };
}

class TreeFile implements StateFile {
  readonly tree: Tree;
  readonly #options: LsmOptions;
  readonly #readers: TableReaders;
  readonly #reader: TreeReader;
  readonly #snapshots = new Set<TreeSnapshot>();

  constructor(options: LsmOptions) {
    const { files, sizes, tuning } = options;
    this.#options = options;
    this.#readers = new TableReaders(files, { ...sizes, openFilesMax: tuning.openFilesMax });
    const catalog = new Catalog(options.catalog);
    this.tree = new Tree({ ...options, catalog, files: files.list(), readers: this.#readers });
    this.#reader = new TreeReader(this.#readers, (range) => this.tree.mergeRange(range));
  }

  get hasFailed(): boolean {
    return this.tree.hasFailed;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#reader.get(this.tree.version, key);
  }

  walk(...[from, to, reverse, visit]: Parameters<StateFile['walk']>): void {
    this.#reader.scan(this.tree.version, from, to, reverse, (key, value) => visit(key, () => value));
  }

  write(write: TableWrite): void {
    this.tree.flush(write);
  }

  orphans(): readonly Uint8Array[] {
    return [];
  }

  assertOpen(): void {
    assert(!this.tree.isClosing, 'cannot commit to a closed store');
  }

  snapshot(): StateSnapshot | undefined {
    if (this.#snapshots.size >= storageTuning.snapshotsMax) return undefined;
    const unpin = this.tree.pin();
    const snapshot = new TreeSnapshot(
      this.tree.version,
      new TreeReader(this.#readers),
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
      this.#readers.close();
      done();
    });
  }
}
