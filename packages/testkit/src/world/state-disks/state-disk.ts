import type { LogSink, StateCompactor, StateStore, StateView, Timers } from '@flotilla/ports';
import type { MemoryWorld } from '@flotilla/storage';
import type { ProcessGate } from '../process-gate.ts';

/**
 * Temporary errors of the table files, whose bytes stay intact.
 *
 * - `brief`: reads fail, except after the reader has waited. Merges therefore fail, and lookups do not.
 * - `outage`: all reads and writes fail, for longer than a lookup waits.
 * - `blocks`: reads fail although the disk passes its probes, so the store takes the blocks for lost.
 */
export const ioErrorKinds = ['brief', 'outage', 'blocks'] as const;
export type IoErrors = (typeof ioErrorKinds)[number];

export interface StateProcess {
  readonly timers: Timers;
  readonly gate: ProcessGate;
  readonly log: LogSink;
  readonly storageFormat: () => number;
}

export interface OpenState extends StateStore {
  /** A view for observers, so that only the store under test encounters injected corruption. */
  readonly raw: StateView;
  readonly compactor?: StateCompactor;
}

/** The part of a simulated disk that holds the applied state. It outlives the processes that open it. */
export interface StateDisk {
  /** What is stored, ignoring injected corruption. */
  readonly raw: StateView;
  open(process: StateProcess): OpenState;
  crash(): void;
  powerCut(): void;
  stall(): void;
  resume(): void;
  failNextCommit(): void;
  /** Injects I/O errors, or ends them if given undefined. Absent if the disk has no files. */
  setIoErrors?(errors: IoErrors | undefined): void;
  /**
   * Corrupts the stored form of a key of `raw`. If that would also affect other replicas, `lose` is given a key of each,
   * and can forbid it by returning false.
   */
  corrupt(key: Uint8Array, lose: (keys: readonly Uint8Array[]) => boolean): void;
  /** Returns an atomic copy of the durable state. */
  copyTo(device: MemoryWorld): StateDisk;
  /** Describes what an idle store should not keep, apart from keys. */
  leftovers(): readonly string[];
}
