import type { MoveOrder } from '../move-order.ts';

/** The inputs to admission for one open move into a group that this store leads. */
export interface Candidate {
  readonly order: MoveOrder;
  readonly isRunning: boolean;
  /** The target has a partial copy, possibly from a previous leader. */
  readonly isBegun: boolean;
  /** The source may be frozen, in which case the shard is unavailable. */
  readonly isUrgent: boolean;
  /** The move is running but has made no recent progress, because its source is unreachable. */
  readonly isStalled: boolean;
}

export type Admission = 'runs' | 'held-back' | 'full' | 'source-stalled';

/**
 * Decides which of the candidates, sorted by (move, shard), may run.
 *
 * - Up to `movesMax` run at a time. Running moves come first, then partially copied ones, because their
 *   sources retain changes for them.
 * - A stalled move keeps retrying without occupying a slot, and no other move from its source starts.
 * - A move that may be past its freeze always runs.
 */
export function admitMoves(candidates: readonly Candidate[], movesMax: number): readonly Admission[] {
  const admissions: Admission[] = candidates.map(() => 'full');
  const stalledSources = new Set<number>();
  let running = 0;
  for (const [at, { order, isRunning, isUrgent, isStalled }] of candidates.entries()) {
    const isSuspended = order.isPaused || order.isCancelling;
    if (isStalled && !isSuspended) stalledSources.add(order.source);
    if (isSuspended) admissions[at] = isUrgent ? 'runs' : 'held-back';
    else if (isUrgent || (isRunning && (isStalled || running < movesMax))) {
      admissions[at] = 'runs';
      if (!isStalled) running++;
    }
  }
  for (const isBegunPass of [true, false]) {
    for (const [at, { order, isRunning, isBegun }] of candidates.entries()) {
      if (admissions[at] !== 'full' || isRunning || isBegun !== isBegunPass) continue;
      if (stalledSources.has(order.source)) {
        admissions[at] = 'source-stalled';
      } else if (running < movesMax) {
        admissions[at] = 'runs';
        running++;
      }
    }
  }
  return admissions;
}
