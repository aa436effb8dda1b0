import { backoffMs, type RaftId } from '@flotilla/base';

/** Backoff after a rejected or abandoned snapshot. It doubles with each failure. */
const BACKOFF_MS_MIN = 50;
const BACKOFF_MS_MAX = 10_000;

/** By follower, the backoff after a rejected or abandoned snapshot. */
export type SnapshotBackoffs = Map<RaftId, { readonly restMs: number; readonly until: number }>;

/**
 * Starts or lengthens the pause before the next snapshot to a member. Without a backoff the core would retry at each
 * heartbeat, sending a whole window before a full receiver can reject it.
 */
export function extendBackoff(backoffs: SnapshotBackoffs, to: RaftId, now: number): void {
  const last = backoffs.get(to);
  const restMs = last === undefined ? BACKOFF_MS_MIN : backoffMs(1, last.restMs, BACKOFF_MS_MAX);
  backoffs.set(to, { restMs, until: now + restMs });
}
