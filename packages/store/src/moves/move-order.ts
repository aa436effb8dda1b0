import type { GroupRecord } from '@flotilla/wire';
import { type ClusterConfig, MovePhase } from '@flotilla/wire';
import type { MoveName } from './target/chunks.ts';

/** An open move, as recorded in the config. */
export interface MoveOrder extends MoveName {
  /** 0 for a first assignment. */
  readonly source: number;
  readonly target: number;
  /** The shard's epoch after the move. */
  readonly epoch: number;
  readonly isPaused: boolean;
  readonly isCancelling: boolean;
}

/** Returns all open moves in admission order, by (move, shard). The move of a splitting shard waits, because its epoch is not final. */
export function ordersOf(config: ClusterConfig): readonly MoveOrder[] {
  const orders: MoveOrder[] = [];
  for (const [shard, { owner, epoch, intent }] of config.shards.entries()) {
    if (intent === undefined || shard === config.extensions?.split?.shard) continue;
    orders.push({
      moveId: intent.moveId,
      shard,
      source: owner,
      target: intent.target,
      epoch: epoch + 1,
      isPaused: intent.paused,
      isCancelling: intent.phase === MovePhase.cancelling,
    });
  }
  return orders.sort((left, right) => left.moveId - right.moveId || left.shard - right.shard);
}

export function groupOf(config: ClusterConfig, gid: number): GroupRecord | undefined {
  return config.groups.find((group) => group.gid === gid);
}

/** Returns the map key for one move of one shard. */
export function moveKey({ moveId, shard }: MoveName): string {
  return `${moveId}/${shard}`;
}
