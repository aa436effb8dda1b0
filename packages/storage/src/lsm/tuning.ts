const KIB = 1024;
const MIB = 1024 * KIB;

/** The shape of new tables. Readers accept any. */
export interface TableShape {
  /** A block exceeds this only if it holds a single entry. A longer value gets a block of its own. */
  readonly blockBytes: number;
  /** Bounds the linear search in a block of small entries. */
  readonly blockEntriesMax: number;
  /** The blocks of a section share one index and one filter, which are read and cached together. */
  readonly sectionBlocks: number;
  /** A flush or merge ends a table at about this size. */
  readonly tableBytes: number;
  /** Keys that differ in this many leading bytes belong to different owners, and never share a block or a slice. */
  readonly ownerPrefixBytes: number;
}

/** Safe to change across restarts. */
export interface LsmTuning extends TableShape {
  /** This many runs of similar size are merged into one. */
  readonly mergeWidth: number;
  /** Smaller runs count as having this size. */
  readonly smallRunBytes: number;
  /** From this many runs on, each flush waits for merge work, which doubles with every further run. */
  readonly runsSlowdown: number;
  /** No flush adds a run beyond this, so it bounds the tables that a lookup consults. */
  readonly runsMax: number;
  /** A key range is merged when the bytes that this frees exceed these fractions of those that remain. */
  readonly excessMax: number;
  readonly idleExcessMax: number;
  /** The store is idle after this long without a flush. */
  readonly idleMs: number;
  /** The delay after a failed flush or merge. */
  readonly retryMs: number;
  /** Keys that one turn of the event loop copies from a memtable for a flush. */
  readonly flushKeysPerTurn: number;
  readonly openFilesMax: number;
}

export const defaultLsmTuning: LsmTuning = {
  blockBytes: 4 * KIB,
  blockEntriesMax: 128,
  sectionBlocks: 128,
  tableBytes: 32 * MIB,
  // A group and the generation of its replica.
  ownerPrefixBytes: 16,
  mergeWidth: 4,
  smallRunBytes: 16 * KIB,
  runsSlowdown: 8,
  runsMax: 20,
  excessMax: 1 / 3,
  idleExcessMax: 1 / 8,
  idleMs: 30_000,
  retryMs: 1_000,
  flushKeysPerTurn: 2_048,
  openFilesMax: 256,
};
