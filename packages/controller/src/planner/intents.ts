import { assert, must } from '@flotilla/base';
import { type ClusterConfig, MovePhase, type ShardRecord } from '@flotilla/wire';

/** A shard whose home changes. */
export interface PlannedMove {
  readonly shard: number;
  /** The shard's owner; 0 for none. */
  readonly from: number;
  /** The shard's new group. If that is the owner, an earlier move is cancelled. */
  readonly to: number;
}

/**
 * Move intents. A shard has at most one, which remains until the source or target reports the outcome.
 * Redirecting a moving shard requests cancellation and records the new destination in `next`.
 *
 * A shard's home is the group that will own it once all its moves finish. Reports do not change the home,
 * whether or not a cancellation succeeds, except when a manual cancellation comes too late.
 */

/** Returns the ID of the shard's home group, or 0 if it has none. */
export function homeOf({ owner, intent }: ShardRecord): number {
  if (intent === undefined) return owner;
  if (intent.next !== 0) return intent.next;
  return intent.phase === MovePhase.moving ? intent.target : owner;
}

/**
 * Directs a shard to a new home. `number` is the number of the config being created. A destination equal to
 * the owner is recorded like any other, so that the shard returns if the cancellation is too late. With `gid`
 * 0 the shard stays wherever its open move leaves it.
 */
export function sendTo(record: ShardRecord, gid: number, number: number): ShardRecord {
  const { owner, intent } = record;
  if (intent === undefined) {
    if (gid === owner) return record;
    assert(gid !== 0, 'a shard without an open move needs a destination');
    const opened = { moveId: number, target: gid, phase: MovePhase.moving, paused: false, next: 0 };
    return { ...record, intent: opened };
  }
  if (intent.phase === MovePhase.moving) {
    if (gid === intent.target) return { ...record, intent: { ...intent, next: 0 } };
    // A moving intent with `next` set is past its commit point, so only the next destination can change.
    if (intent.next !== 0) return { ...record, intent: { ...intent, next: gid } };
  }
  return { ...record, intent: { ...intent, phase: MovePhase.cancelling, next: gid } };
}

/** Applies planned moves to the shard map. */
export function sendAll(
  shards: readonly ShardRecord[],
  moves: readonly PlannedMove[],
  number: number,
): readonly ShardRecord[] {
  const sent = [...shards];
  for (const { shard, to } of moves) {
    sent[shard] = sendTo(must(sent[shard], 'a planned shard exists'), to, number);
  }
  return sent;
}

/**
 * Returns the shards whose home changed between two configs and differs from their owner, so that they must
 * be copied or created. `from` is the owner in `after`, or 0 for an unassigned shard.
 */
export function movesBetween(before: ClusterConfig, after: ClusterConfig): readonly PlannedMove[] {
  const moves: PlannedMove[] = [];
  for (const [shard, record] of after.shards.entries()) {
    const former = before.shards[shard];
    if (former === record) continue;
    const to = homeOf(record);
    const from = record.owner;
    if (to !== from && to !== 0 && (former === undefined || to !== homeOf(former))) {
      moves.push({ shard, from, to });
    }
  }
  return moves;
}
