import type { StoreId } from '@flotilla/base';
import type { ControlValue } from '@flotilla/ports';
import { count, fields, oneOf } from '../control-fields.ts';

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
  /** Only their ratio has a meaning: the unit depends on the store's version. */
  readonly done: number;
  readonly total: number;
  readonly copiedBytes: number;
  /** The size of the state on disk. `bytesAfter` is 0 until the phase is `done`. */
  readonly bytesBefore: number;
  readonly bytesAfter: number;
};

export function readCompactionStatus(value: ControlValue): CompactionStatus {
  const result = fields(value, 'result');
  return {
    phase: oneOf(result.phase, 'result.phase', phases),
    done: count(result.done, 'result.done'),
    total: count(result.total, 'result.total'),
    copiedBytes: count(result.copiedBytes, 'result.copiedBytes'),
    bytesBefore: count(result.bytesBefore, 'result.bytesBefore'),
    bytesAfter: count(result.bytesAfter, 'result.bytesAfter'),
  };
}
