import type { StateStore } from './state-store.ts';

/** Keys in [from, to) may have had entries that cannot be read. */
export interface UnreadableRange {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
  readonly reason: string;
}

/** The state of a stopped store without its unreadable blocks. */
export interface SalvagedState {
  /** Reads skip unreadable entries, so they may miss a key or return an older value. It rejects commits. */
  readonly stateStore: StateStore;
  /** Counts the reads whose result an unreadable entry could have changed. A cached result is not counted again. */
  uncertainReads(): number;
  /** Whether an unreadable entry may have replaced or deleted the stored value of a key that has been read. */
  mayBeStale(key: Uint8Array): boolean;
  /** The unreadable parts of a range that has been read. They may overlap. */
  unreadableIn(from: Uint8Array, to: Uint8Array | undefined): readonly UnreadableRange[];
}
