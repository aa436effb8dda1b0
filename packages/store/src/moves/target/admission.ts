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

/** One move can copy while another waits for its freeze. More would only share the same bandwidth. */
const LARGE_MOVES_MAX = 2;
/** The small shards that move together hold at most this many steps of data. */
const SMALL_MOVES_STEPS = 16;

/**
 * Returns how many shards of this size should move at once. The move of a small shard consists of waiting for commits,
 * which many moves can share. Under a rate limit, they hold at most a second of data.
 */
export function concurrentMoves(
  shardBytes: number | undefined,
  { stepBytes, bytesPerSecond }: { readonly stepBytes: number; readonly bytesPerSecond: number },
): number {
  if (shardBytes === undefined) return LARGE_MOVES_MAX;
  const bytesMax = Math.min(SMALL_MOVES_STEPS * stepBytes, bytesPerSecond || Number.POSITIVE_INFINITY);
  return Math.max(LARGE_MOVES_MAX, Math.floor(bytesMax / Math.max(1, shardBytes)));
}

export type Admission = 'runs' | 'suspended' | 'full' | 'source-stalled';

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
    if (isSuspended) admissions[at] = isUrgent ? 'runs' : 'suspended';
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
