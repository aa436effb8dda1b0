import { type ClusterConfig, features, limits } from '@flotilla/wire';
import { inheritValues, initialShardCount, shardCountAt } from '@flotilla/wire/internal/shard-map';
import { plural } from '../text.ts';
import { type Decision, refused, unchanged } from './decision.ts';
import * as field from './fields.ts';
import type { CommandSpecs } from './spec.ts';

/** Starts to double the shard count, if it is `from`. */
export interface DoubleShardsCommand {
  readonly kind: 'doubleShards';
  readonly from: number;
}

/** Reports that a group has split all its shards for the doubling `id`. */
export interface GroupSplitCommand {
  readonly kind: 'groupSplit';
  readonly id: number;
  readonly gid: number;
}

export const doublingCommands: CommandSpecs<DoubleShardsCommand | GroupSplitCommand> = {
  doubleShards: {
    since: features.doubling,
    read: field.all({ from: field.range(0, limits.shardCountMax) }),
    decide: ({ config }, { from }) => doubleShards(config, from),
  },
  groupSplit: {
    since: features.doubling,
    read: field.all({ id: field.count, gid: field.dataGroupId }),
    decide: ({ config }, command) => groupSplit(config, command),
  },
};

/** Starts a doubling, unless the doubling of `from` shards has started before. */
function doubleShards(config: ClusterConfig, from: number): Decision {
  if (config.origins !== undefined)
    return refused(
      'wrong-layout',
      'this cluster has key ranges, which split one at a time: use flotilla shards split or flotilla shards spread',
    );
  const { shards, depth = 0 } = config;
  const count = shards.length;
  const formerCounts = Array.from({ length: depth }, (_, at) => shardCountAt(initialShardCount(config), at));
  if (formerCounts.includes(from)) return unchanged(`the cluster already has ${count} shards`);
  if (from !== count)
    return refused('wrong-shard-count', `the cluster has ${plural(count, 'shard')}, not ${from}`);
  const open = config.extensions?.doubling;
  if (open !== undefined)
    return unchanged(
      `doubling ${open.id} to ${2 * count} shards is ${open.paused ? 'paused' : 'in progress'}`,
    );
  const standby = config.extensions?.standby;
  if (standby?.role === 'demoted')
    return refused(
      'wrong-shard-count',
      'a demoted cluster keeps its shard count: double the shards of the new primary',
    );
  if (standby?.role === 'standby' && count >= standby.shardCount)
    return refused(
      'wrong-shard-count',
      'a standby has the shard count of its primary: double the shards there',
    );
  if (2 * count > limits.shardCountMax)
    return refused(
      'limit-reached',
      `${count} shards cannot be doubled: the limit is ${limits.shardCountMax}`,
    );
  if (shards.some(({ intent }) => intent !== undefined))
    return refused('moves-open', 'shards are moving: wait for the moves or cancel them; see flotilla moves');
  if (shards.some(({ owner }) => owner === 0))
    return refused('no-group-left', 'the shards belong to no group yet: run flotilla join first');
  const id = config.number + 1;
  const pending = [...new Set(shards.map(({ owner }) => owner))].sort((left, right) => left - right);
  return {
    kind: 'changed',
    cause: `start doubling to ${2 * count} shards`,
    message: `doubling ${id} splits ${plural(count, 'shard')} into ${2 * count}, in ${plural(pending.length, 'group')}`,
    extensions: { doubling: { id, pending, paused: false } },
  };
}

/** Records that a group has split all its shards. The last report publishes the new shard count. */
function groupSplit(config: ClusterConfig, { id, gid }: GroupSplitCommand): Decision {
  const doubling = config.extensions?.doubling;
  if (doubling?.id !== id || !doubling.pending.includes(gid))
    return unchanged(`doubling ${id} does not wait for group ${gid}`);
  const pending = doubling.pending.filter((other) => other !== gid);
  if (pending.length > 0) {
    const cause = `group ${gid} has split its shards`;
    return { kind: 'changed', cause, message: cause, extensions: { doubling: { ...doubling, pending } } };
  }
  const halves = config.shards.map((record) => ({ ...record, epoch: record.epoch + 1 }));
  const cause = `finish doubling to ${2 * halves.length} shards`;
  return {
    kind: 'changed',
    cause,
    message: cause,
    shards: inheritValues(halves, 1),
    depth: (config.depth ?? 0) + 1,
    extensions: { doubling: undefined },
  };
}

/**
 * Refuses a decision that would move shards during a doubling. A shard that moved during a doubling could reach a
 * group that has already reported, and never split.
 */
export function refuseWhileDoubling({ extensions }: ClusterConfig, decision: Decision): Decision {
  if (extensions?.doubling === undefined || decision.kind !== 'changed') return decision;
  const what = `shards cannot move until doubling ${extensions.doubling.id} has finished`;
  return refused('doubling-open', `${what}: see flotilla status`);
}
