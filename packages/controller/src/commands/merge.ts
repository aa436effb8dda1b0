import { type ClusterConfig, features } from '@flotilla/wire';
import { type MergeRequest, mergeRequestFields } from '@flotilla/wire/internal/merge';
import { mergedConfig, mergeObstacle, rulesAfterMerge } from '@flotilla/wire/internal/merged-config';
import { plural } from '../text.ts';
import { type Changed, type Decision, type Refused, refused, unchanged } from './decision.ts';
import * as field from './fields.ts';
import type { CommandSpecs } from './spec.ts';

/** Undoes the last splits of an emptied standby (decision 215). The config keeps its shards until every group has reported. */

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
  if (
    origins === undefined ||
    extensions?.standby?.role !== 'standby' ||
    shardCount < 1 ||
    shardCount >= shards.length
  )
    return refused('bad-request', 'only a standby with key ranges can merge, and only into fewer shards');
  if ((extensions.split ?? extensions.merge) !== undefined)
    return refused('split-open', 'a split or a merge is open: wait until it has ended');
  if (shards.some(({ intent }) => intent !== undefined))
    return refused('moves-open', 'all moves must end first: see flotilla moves');
  const obstacle = mergeObstacle(config, shardCount);
  if (obstacle !== undefined) return refused('placement-violated', obstacle);
  const epoch = 1 + Math.max(...shards.map((shard) => shard.epoch));
  // A group that owns no shard may still have the frozen copy of a move.
  const merge = { ...request, id: number + 1, epoch, pending: groups.map(({ gid }) => gid) };
  const cause = `start to merge ${shards.length} empty shards into ${shardCount}`;
  const prefixPlacements = rulesAfterMerge(config, shardCount);
  return { kind: 'changed', cause, message: cause, extensions: { merge, prefixPlacements } };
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

/** Refuses a change that would invalidate the checks of an open merge. Replicas can still be replaced. */
export function mergeConflict(config: ClusterConfig, change: Changed): Refused | undefined {
  const merge = config.extensions?.merge;
  if (merge === undefined) return undefined;
  const { shards = [], groups = config.groups, extensions } = change;
  const conflicts =
    shards.some(({ intent }) => intent !== undefined) ||
    (extensions?.split ?? extensions?.prefixPlacements) !== undefined ||
    merge.pending.some((gid) => !groups.some((group) => group.gid === gid));
  return conflicts
    ? refused('split-open', 'a resync is merging shards: try again in a moment', 'backoff')
    : undefined;
}
