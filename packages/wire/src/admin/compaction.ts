import type { StoreId } from '@flotilla/base';
import type { ControlValue } from '@flotilla/ports';
import { count, enumOf, resultOf } from '../control-fields.ts';

export type CompactionParams = {
  readonly store: StoreId;
  /** Number of the config that started the compaction. */
  readonly id: number;
};

const phases = [
  /** For a flush. */
  'waiting',
  /** The merge. */
  'copying',
  /** Open snapshots still read the replaced tables. */
  'releasing',
  'done',
] as const;

/** The progress of one compaction. A failed one is answered with an error. */
export type CompactionStatus = {
  readonly phase: (typeof phases)[number];
  /** The completed and the total work. Only their ratio has a meaning: the unit depends on the store's version. */
  readonly done: number;
  readonly total: number;
  readonly copiedBytes: number;
  /** The size of the state on disk. `bytesAfter` is 0 until the phase is `done`. */
  readonly bytesBefore: number;
  readonly bytesAfter: number;
};

export const readCompactionStatus: (value: ControlValue) => CompactionStatus = resultOf<CompactionStatus>({
  phase: enumOf(phases),
  done: count,
  total: count,
  copiedBytes: count,
  bytesBefore: count,
  bytesAfter: count,
});
