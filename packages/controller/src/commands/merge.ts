import { type ClusterConfig, clusterFormat, features, foundingShardCount } from '@flotilla/wire';
import { type MergeRecord, type MergeRequest, mergeRequestFields } from '@flotilla/wire/internal/merge';
import { mergedConfig, mergeObstacle, rulesAfterMerge } from '@flotilla/wire/internal/merged-config';
import { supports } from '@flotilla/wire/internal/versions';
import { sendAll } from '../planner/intents.ts';
import { plan } from '../planner/planner.ts';
import { planPools } from '../planner/pools.ts';
import { plural } from '../text.ts';
import { type Changed, type Decision, type Refused, refused, unchanged } from './decision.ts';
import * as field from './fields.ts';
import type { CommandSpecs } from './spec.ts';

/**
 * Undoes the last splits of an emptied standby (docs/internals/standby.md#merging-emptied-shards), or changes the shard count of an empty hash cluster. The config
 * keeps its shards until every group has reported.
 */

export interface MergeShardsCommand extends MergeRequest {
  readonly kind: 'mergeShards';
}

export interface GroupMergedCommand {
  readonly kind: 'groupMerged';
  readonly id: number;
  readonly gid: number;
}

export const mergeCommands: CommandSpecs<MergeShardsCommand | GroupMergedCommand> = {
  mergeShards: {
    since: features.resync,
    read: field.all(mergeRequestFields),
    decide: ({ config }, command) => mergeShards(config, command),
  },
  groupMerged: {
    since: features.resync,
    read: field.all({ id: field.count, gid: field.dataGroupId }),
    decide: ({ config }, command) => groupMerged(config, command),
  },
};

function mergeShards(config: ClusterConfig, { kind: _, ifConfig, ...request }: MergeShardsCommand): Decision {
  const { number, shards, groups, origins, extensions } = config;
  const { shardCount } = request;
  if (ifConfig !== number) return unchanged(`config ${ifConfig} is not the latest`);
  if (origins === undefined && supports(clusterFormat(config), 'shardCountChange')) {
    const problem = countProblem(config, shardCount);
    if (problem !== undefined) return problem;
  } else if (
    origins === undefined ||
    extensions?.standby?.role !== 'standby' ||
    shardCount < 1 ||
    shardCount >= shards.length
  )
    return refused('bad-request', 'only a standby with key ranges can merge, and only into fewer shards');
  if ((extensions?.split ?? extensions?.merge) !== undefined)
    return refused('split-open', 'a split or a merge is open: wait until it has ended');
  if (shards.some(({ intent }) => intent !== undefined))
    return refused('moves-open', 'all moves must end first: see flotilla moves');
  const obstacle = mergeObstacle(config, shardCount);
  if (obstacle !== undefined) return refused('placement-violated', obstacle);
  const epoch = 1 + Math.max(...shards.map((shard) => shard.epoch));
  // A group that owns no shard may still have the frozen copy of a move.
  const merge = { ...request, id: number + 1, epoch, pending: groups.map(({ gid }) => gid) };
  const cause =
    origins === undefined
      ? `start to replace ${plural(shards.length, 'empty shard')} by ${shardCount}`
      : `start to merge ${shards.length} empty shards into ${shardCount}`;
  const prefixPlacements = rulesAfterMerge(config, shardCount);
  return { kind: 'changed', cause, message: cause, extensions: { merge, prefixPlacements } };
}

function countProblem({ shards, extensions }: ClusterConfig, shardCount: number): Refused | undefined {
  if (shardCount < 1 || shardCount === shards.length || extensions?.standby?.role === 'demoted')
    return refused('bad-request', 'only a restore or a standby can change the shard count, to another one');
  if (extensions?.doubling !== undefined)
    return refused(
      'doubling-open',
      `doubling ${extensions.doubling.id} must finish first: see flotilla status`,
    );
  if (shards.every(({ owner }) => owner !== 0)) return undefined;
  return refused('no-group-left', 'a shard belongs to no group yet: run flotilla scale first');
}

function groupMerged(config: ClusterConfig, { id, gid }: GroupMergedCommand): Decision {
  const merge = config.extensions?.merge;
  if (merge?.id !== id || !merge.pending.includes(gid))
    return unchanged(`merge ${id} does not wait for group ${gid}`);
  const pending = merge.pending.filter((each) => each !== gid);
  if (pending.length > 0) {
    const cause = `group ${gid} has merged its shards`;
    return { kind: 'changed', cause, message: cause, extensions: { merge: { ...merge, pending } } };
  }
  const { shardCount, epoch } = merge;
  if (config.origins === undefined) return publishCount(config, merge);
  const { shards, origins = [] } = mergedConfig(config, shardCount);
  const cause = `merged into ${plural(shardCount, 'shard')}`;
  return {
    kind: 'changed',
    cause,
    message: cause,
    shards: shards.map((shard) => ({ ...shard, epoch })),
    origins,
    extensions: { merge: undefined, mergeEpoch: epoch },
  };
}

/** Each new shard is in the group that has created it. The same config spreads the shards evenly over the groups of their pools. */
function publishCount(config: ClusterConfig, { shardCount, epoch }: MergeRecord): Decision {
  const merged = mergedConfig(config, shardCount);
  const shards = merged.shards.map((shard) => ({ ...shard, epoch }));
  const cause = `change to ${plural(shardCount, 'shard')}`;
  return {
    kind: 'changed',
    cause,
    message: cause,
    shards: sendAll(shards, planPools({ ...merged, shards }, plan), config.number + 1),
    depth: 0,
    extensions: { merge: undefined, mergeEpoch: epoch, foundingShardCount: foundingShardCount(config) },
  };
}

/** Refuses a change that would invalidate the checks of an open merge. Replicas can still be replaced. */
export function mergeConflict(config: ClusterConfig, change: Changed): Refused | undefined {
  const merge = config.extensions?.merge;
  if (merge === undefined) return undefined;
  const { shards = [], groups = config.groups, extensions } = change;
  const conflicts =
    shards.some(({ intent }) => intent !== undefined) ||
    (extensions?.split ?? extensions?.doubling ?? extensions?.prefixPlacements) !== undefined ||
    merge.pending.some((gid) => !groups.some((group) => group.gid === gid));
  const what = config.origins === undefined ? 'the shard count is changing' : 'a resync is merging shards';
  return conflicts ? refused('split-open', `${what}: try again in a moment`, 'backoff') : undefined;
}
