import { must } from '@flotilla/base';
import type { ShardStatus } from '@flotilla/kv';
import type { ClusterConfig } from '@flotilla/wire';
import type { Division } from '@flotilla/wire/internal/extent';
import type { InternalCommand } from '../admin/changes.ts';

/** The splits that a config orders: a doubling, or the split of one shard. */
export interface SplitWork {
  readonly id: number;
  /** For messages, such as `doubling 7`. */
  readonly name: string;
  /** The groups that have not reported. */
  readonly gids: readonly number[];
  /** The depth of the shards before they split. */
  readonly depth: number;
  readonly division?: Division;
  readonly state: 'running' | 'paused' | 'cancelling';
  shardsOf(gid: number): number[];
  hasEnded(status: ShardStatus | undefined): boolean;
  /** The report of a group in which all splits have ended. */
  report(gid: number, statusOf: (shard: number) => ShardStatus | undefined): InternalCommand;
}

export function splitWorkOf(config: ClusterConfig): SplitWork | undefined {
  return doublingWork(config) ?? singleSplitWork(config);
}

function doublingWork({ shards, depth = 0, extensions }: ClusterConfig): SplitWork | undefined {
  if (extensions?.doubling === undefined) return undefined;
  const { id, pending, paused } = extensions.doubling;
  return {
    id,
    name: `doubling ${id}`,
    gids: pending,
    depth,
    state: paused ? 'paused' : 'running',
    shardsOf: (gid) => shards.flatMap(({ owner }, shard) => (owner === gid ? [shard] : [])),
    hasEnded: (status) => isDeeper(status, depth),
    report: (gid) => ({ kind: 'groupSplit', id, gid }),
  };
}

function singleSplitWork({ shards, extensions }: ClusterConfig): SplitWork | undefined {
  if (extensions?.split === undefined) return undefined;
  const { id, shard, depth, rule, cancelling } = extensions.split;
  return {
    id,
    name: `split ${id}`,
    gids: [must(shards[shard], 'a splitting shard exists').owner],
    depth,
    division: { rule, upper: shards.length },
    state: cancelling ? 'cancelling' : 'running',
    shardsOf: () => [shard],
    // A switch and a cancellation both raise the fence. Only the depth tells them apart.
    hasEnded: (status) => (status?.fence ?? 0) >= id,
    report: (_, statusOf) => ({ kind: 'splitEnded', id, hasSplit: isDeeper(statusOf(shard), depth) }),
  };
}

function isDeeper(status: ShardStatus | undefined, depth: number): boolean {
  return (status?.depth ?? 0) > depth;
}

/** The shard count once the open splits are published. */
export function shardCountAfterSplits({ shards, extensions }: ClusterConfig): number {
  if (extensions?.doubling !== undefined) return 2 * shards.length;
  return shards.length + (extensions?.split === undefined ? 0 : 1);
}
