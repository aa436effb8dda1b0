import type { ClusterConfig } from '@flotilla/wire';
import { DEPTH_MAX } from '@flotilla/wire/internal/extent';

/** The outcomes of the splits of key ranges. */
export interface SplitCounts {
  done: number;
  /** Of those done, the splits by a bit of the hash. */
  hashed: number;
  /** Of those done, the splits that reached the greatest depth. */
  deepest: number;
  /** Of those done, the splits whose cancellation came too late. */
  cancelledLate: number;
  cancelled: number;
}

export function noSplits(): SplitCounts {
  return { done: 0, hashed: 0, deepest: 0, cancelledLate: 0, cancelled: 0 };
}

/** Counts the split that a config ends, if any. */
export function countSplit(
  counts: SplitCounts,
  config: ClusterConfig,
  before: ClusterConfig | undefined,
): void {
  const split = before?.extensions?.split;
  if (split === undefined || split.id === config.extensions?.split?.id) return;
  if (config.shards.length === before?.shards.length) {
    counts.cancelled++;
    return;
  }
  counts.done++;
  if (split.rule.kind === 'hash') counts.hashed++;
  if (split.depth + 1 === DEPTH_MAX) counts.deepest++;
  if (split.cancelling) counts.cancelledLate++;
}
