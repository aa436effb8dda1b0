import type { MoveOrder } from './move-order.ts';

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

export type Turn = 'runs' | 'held-back' | 'full' | 'source-stalled';

/**
 * Decides which of the candidates, sorted by (move, shard), may run.
 *
 * - Up to `movesMax` run at a time. Running moves come first, then partially copied ones, because their
 *   sources retain changes for them.
 * - A stalled move keeps retrying without occupying a slot, and no other move from its source starts.
 * - A move that may be past its freeze always runs.
 */
export function turnsOf(candidates: readonly Candidate[], movesMax: number): readonly Turn[] {
  const turns: Turn[] = candidates.map(() => 'full');
  const stalledSources = new Set<number>();
  let running = 0;
  for (const [at, { order, isRunning, isUrgent, isStalled }] of candidates.entries()) {
    const isHeldBack = order.isPaused || order.isCancelling;
    if (isStalled && !isHeldBack) stalledSources.add(order.source);
    if (isHeldBack) turns[at] = isUrgent ? 'runs' : 'held-back';
    else if (isUrgent || (isRunning && (isStalled || running < movesMax))) {
      turns[at] = 'runs';
      if (!isStalled) running++;
    }
  }
  for (const isBegunsTurn of [true, false]) {
    for (const [at, { order, isRunning, isBegun }] of candidates.entries()) {
      if (turns[at] !== 'full' || isRunning || isBegun !== isBegunsTurn) continue;
      if (stalledSources.has(order.source)) {
        turns[at] = 'source-stalled';
      } else if (running < movesMax) {
        turns[at] = 'runs';
        running++;
      }
    }
  }
  return turns;
}
