import type { LogSink, StateCompactor, StateStore, StateView, Timers } from '@flotilla/ports';
import type { MemoryWorld } from '@flotilla/storage';
import type { ProcessGate } from '../process-gate.ts';

export interface StateProcess {
  readonly timers: Timers;
  readonly gate: ProcessGate;
  readonly log: LogSink;
}

export interface OpenState extends StateStore {
  /** A view for observers, so that only the store under test encounters injected corruption. */
  readonly raw: StateView;
  /** Where the store has lost its data for good. There, the results of `raw` are arbitrary. */
  readonly corruptRanges?: readonly { readonly from: Uint8Array }[];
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
  /**
   * Corrupts the stored form of a key of `raw`. If that would also affect other replicas, `lose` is given a key of each,
   * and can forbid it by returning false.
   */
  corrupt(key: Uint8Array, lose: (keys: readonly Uint8Array[]) => boolean): void;
  /** Returns an atomic copy of the durable state. */
  copyTo(device: MemoryWorld): StateDisk;
  /** Describes what an idle store should not keep, apart from keys. `isLost` tells if a key may be corrupt. */
  leftovers(isLost: (key: Uint8Array) => boolean): readonly string[];
}
