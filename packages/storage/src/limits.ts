import type { Hasher } from '@flotilla/ports';
import type { TransactionLimits } from './lmdb-writer.ts';

const mebibyte = 1024 * 1024;

export interface StorageTuning {
  /** Deletes of log runs that nothing refers to any more, taken along by each log transaction beyond as many as it puts. */
  readonly garbageDeletesMax: number;
  /** They get a transaction of their own when less than so much was written in so long. */
  readonly garbageDelayMs: number;
  readonly garbageQuietBytesMax: number;
  /** Such a transaction ends with the compacted run that reaches this: commits wait behind it. */
  readonly garbageBytesMax: number;
  /** Recent entries of all groups, kept in memory. */
  readonly entryCacheBytesMax: number;
  /**
   * They stay for so long, or up to twice that: by then they are applied and sent. What outlives two collections of young
   * objects is freed by a full one only, and hundreds of megabytes would wait for it.
   */
  readonly entryCacheMs: number;
  /** One transaction of background removal, and the pause between two: a sync of it delays the syncs of the log. */
  readonly releaseKeysMax: number;
  readonly releaseDelayMs: number;
  /** Large and cold records are dear to remove: beyond so many keys a transaction ends once it has used so many slices, … */
  readonly releaseKeysMin: number;
  readonly releaseSlices: number;
  /** … unless the disk has less left than this. Snapshots that are abandoned can come faster than they would go then. */
  readonly releaseVacantBytesMin: number;
  readonly snapshotsMax: number;
  /** A snapshot ends when it was not read for so long … */
  readonly snapshotIdleMsMax: number;
  /** … or before the pages that it keeps leave the disk less than so much. It may always keep the latter. */
  readonly snapshotVacantBytesMin: number;
  readonly snapshotSpareBytes: number;
  /** What is written between two samples must fit into the reserve that the host keeps. */
  readonly diskSampleMs: number;
}

/** Numbers that are safe to change between two starts. */
export const storageTuning: StorageTuning = {
  garbageDeletesMax: 256,
  garbageDelayMs: 100,
  garbageQuietBytesMax: 64 * 1024,
  garbageBytesMax: 2 * mebibyte,
  entryCacheBytesMax: 64 * mebibyte,
  entryCacheMs: 100,
  releaseKeysMax: 4_096,
  releaseDelayMs: 250,
  releaseKeysMin: 1_024,
  releaseSlices: 10,
  releaseVacantBytesMin: 4_096 * mebibyte,
  snapshotsMax: 2,
  snapshotIdleMsMax: 60 * 1000,
  snapshotVacantBytesMin: 512 * mebibyte,
  snapshotSpareBytes: 64 * mebibyte,
  diskSampleMs: 200,
};

/** LMDB takes keys of up to 1,978 bytes. A user key of 1 KiB and its prefix stay well below. */
export const keyBytesMax = 1_900;

/** Log commits begin at once, and stay below both limits (rule L10) unless a single commit is larger by itself. */
export const logLimits: TransactionLimits = { bytesMax: 4 * mebibyte, putsMax: 2_000 };

/** A memory table that reaches `bytesMax` or `putsMax` is sealed with the commit that did it. */
export interface CheckpointLimits extends TransactionLimits {
  /** Between the beginnings of two checkpoints, unless there is a reason for one. */
  readonly paceMs: number;
  /** A checkpoint that takes two such steps makes tables smaller, down to `putsMin`; a full one within one, larger again. */
  readonly stepMs: number;
  readonly putsMin: number;
  /** Of a table before a disk that has not shown its speed yet. */
  readonly putsFirst: number;
  /** A table that has spared the disk so much, because keys were written again, … */
  readonly savedBytesMin: number;
  /** … gathers for another pace if so much was put in the last one. */
  readonly busyBytesMin: number;
  /** But not with so many deletions: the first scan to meet them walks over all of them. */
  readonly deletionsMax: number;
  /** Of all keys and values that were put, also where one replaced another: a crash applies them again. */
  readonly writtenBytesMax: number;
  /** So much of filled ranges is written ahead of its checkpoint, in a sync that is too short to hold up the log. */
  readonly aheadBytesMin: number;
}

/**
 * Checkpoints are rare and large: nobody waits for them, and a page that is written once for many records costs less.
 * The pages of a shard that moves in are written ahead: the sync of 10 MiB at once holds up the syncs of the log.
 *
 * Each put of a large state may change a page of its own, and LMDB keeps 131,072 of them in memory: more than that it
 * would write while everybody waits.
 */
export const checkpointLimits: CheckpointLimits = {
  paceMs: 4_000,
  stepMs: 2_000,
  putsMin: 2_048,
  putsFirst: 16_384,
  savedBytesMin: mebibyte,
  busyBytesMin: 4 * mebibyte,
  deletionsMax: 4_096,
  bytesMax: 28 * mebibyte,
  putsMax: 114_688,
  writtenBytesMax: 64 * mebibyte,
  aheadBytesMin: mebibyte / 2,
};

/** The value that reaches `bytesMax` still goes in. For a large value the copy costs more than the search that is saved. */
export const recordCacheLimits: {
  readonly bytesMax: number;
  readonly keysMax: number;
  readonly valueBytesMax: number;
} = {
  bytesMax: 32 * mebibyte,
  keysMax: 131_072,
  valueBytesMax: 8_192,
};

/**
 * A scan asks at each `strideKeys`th deletion in a row whether it may leap: that costs about as much as so many steps. With
 * `rangesMax` bare ranges all are forgotten.
 */
export const bareRangeLimits: { readonly strideKeys: number; readonly rangesMax: number } = {
  strideKeys: 8,
  rangesMax: 4_096,
};

/** With less free space than this, the log gets no written room ahead: the space is worth more than the speed. */
export const roomFreeBytesMin: number = 1024 * mebibyte;

export const idleLimits: {
  /** What lies idle inside the file of the states counts as free beyond what transactions need: they write each page anew. */
  readonly neededBytes: number;
  /** With less left in the file system, no more than that is free: a store has to be short of room before it is deaf to data. */
  readonly availableBytesMin: number;
  /**
   * Of the file system, and not counted as free. A state that grows until its store is deaf has to stop well above
   * `availableBytesMin`, or emptying it would not help (decision 6).
   */
  readonly logKeptBytes: number;
} = {
  neededBytes: 512 * mebibyte,
  availableBytesMin: 160 * mebibyte,
  logKeptBytes: 128 * mebibyte,
};

/** How long the event loop may be held up by one slice of a state transaction. */
export const stateSliceMs = 1;

/** How long the loop then has for itself, … */
export const stateRestMs = 3;

/** … for so long in one transaction: what is written meanwhile lies in memory. */
export const stateRestsMsMax = 1_500;

/**
 * The pace of one store: by its name between 0.75 and 1.25 of the common one. Stores that were started together and
 * serve the same groups would otherwise write their states at the same moments, and no majority would be quick then.
 */
export function statePaceMsOf(storeId: string, hasher: Hasher): number {
  hasher.hash(new TextEncoder().encode(storeId));
  return Math.round(checkpointLimits.paceMs * (0.75 + (hasher.low % 1024) / 2048));
}

/** What a store of that pace writes ahead at a time. Replicas get the same pages together, and must not sync them together. */
export function portionBytesOf(paceMs: number): number {
  return Math.max(1, checkpointLimits.aheadBytesMin * (paceMs / checkpointLimits.paceMs));
}
