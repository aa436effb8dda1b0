import { Histogram } from '@flotilla/base';
import type { MoveState } from '@flotilla/wire';

export type MoveEnd = 'done' | 'cancelled';

/** Aggregate stats of moves into the groups that this store leads. */
export class MoveStats {
  /** Open moves by state, as of the last planning pass. */
  states: ReadonlyMap<MoveState, number> = new Map();
  readonly ended: Record<MoveEnd, number> = { done: 0, cancelled: 0 };
  /** Bytes of applied pages and changes. */
  bytes = 0;
  /** Copies that had to restart. */
  restarts = 0;
  /** Time from the freeze request to activation in the target. */
  readonly pauseMs: Histogram = new Histogram();
}
