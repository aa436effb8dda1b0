import { must } from '@flotilla/base';
import { type ClusterConfig, clusterFormat, features, limits, type ShardRecord } from '@flotilla/wire';
import {
  cancellationCause,
  DEPTH_MAX,
  halvesOf,
  isEmptySpan,
  nextRule,
  readSplitRule,
  type SplitRule,
  sameRule,
  splitObstacle,
} from '@flotilla/wire/internal/extent';
import { shardMapOf } from '@flotilla/wire/internal/shard-map';
import { supports } from '@flotilla/wire/internal/versions';
import { homeOf, sendTo } from '../planner/intents.ts';
import { type Decision, type Refused, refused, unchanged } from './decision.ts';
import * as field from './fields.ts';
import type { CommandSpecs } from './spec.ts';

/** The splits of single shards in the range layout (docs/internals/sharding.md). No text contains a boundary, because texts are logged. */

/** Opens the split of a shard, unless it is already deeper than `depth`. */
export interface SplitShardCommand {
  readonly kind: 'splitShard';
  readonly shard: number;
  readonly depth: number;
  readonly rule: SplitRule;
  /** Refused unless the policy and the role of the cluster allow automatic splits when the command is applied. */
  readonly isAutomatic?: boolean | undefined;
}

export interface CancelSplitCommand {
  readonly kind: 'cancelSplit';
  readonly id: number;
  /** Set by the controller's leader, never by an operator. */
  readonly isDiskFull?: boolean | undefined;
}

/** Reports the outcome of a split, as decided in the log of the shard's group. */
export interface SplitEndedCommand {
  readonly kind: 'splitEnded';
  readonly id: number;
  readonly hasSplit: boolean;
}

export const splitCommands: CommandSpecs<SplitShardCommand | CancelSplitCommand | SplitEndedCommand> = {
  splitShard: {
    since: features.rangeLayout,
    read: field.all({
      shard: field.shard,
      depth: field.range(0, DEPTH_MAX),
      rule: readSplitRule,
      isAutomatic: field.optional(field.flag),
    }),
    decide: ({ config }, command) => splitShard(config, command),
  },
  cancelSplit: {
    since: features.rangeLayout,
    read: field.all({ id: field.count, isDiskFull: field.optional(field.flag) }),
    decide: ({ config }, command) => cancelSplit(config, command),
  },
  splitEnded: {
    since: features.rangeLayout,
    read: field.all({ id: field.count, hasSplit: field.flag }),
    decide: ({ config }, command) => splitEnded(config, command),
  },
};

export const NEEDS_RANGES: Refused = refused(
  'wrong-layout',
  'this cluster assigns keys to shards by hash, so its shards split only all at once: use flotilla shards double',
);

function splitShard(config: ClusterConfig, command: SplitShardCommand): Decision {
  const { shard, depth } = command;
  const map = shardMapOf(config);
  if (map.layout === 'hash') return NEEDS_RANGES;
  if (!map.has({ shard, depth }))
    return refused('unknown-shard', `shard ${shard} does not exist at depth ${depth}: see flotilla shards`);
  if (map.depthOf(shard) > depth) return unchanged(`shard ${shard} has already split`);
  const extent = map.extent(shard);
  const rule = nextRule(extent, depth, command.rule);
  // A rule that had to be replaced must suit the new shard, which has the same extent at depth 0.
  const obstacle = splitObstacle(extent, sameRule(rule, command.rule) ? depth : 0, command.rule);
  if (obstacle !== undefined)
    return refused('cannot-split', `shard ${shard} cannot split, because ${obstacle}: see flotilla shards`);
  const open = config.extensions?.split;
  if (open !== undefined) {
    const state = `split ${open.id} of shard ${open.shard} is ${open.cancelling ? 'being cancelled' : 'in progress'}`;
    const isSame = open.shard === shard && sameRule(open.rule, rule) && !open.cancelling;
    return isSame ? unchanged(state) : refused('split-open', `${state}, and only one split can be open`);
  }
  const problem = clusterProblem(config, command) ?? shardProblem(config, shard);
  if (problem !== undefined) return problem;
  const id = config.number + 1;
  return {
    kind: 'changed',
    cause: `start to split shard ${shard}`,
    message: `split ${id} of shard ${shard} has started`,
    extensions: { split: { id, shard, depth, rule, cancelling: false } },
  };
}

function clusterProblem(
  { shards, policy, extensions }: ClusterConfig,
  { isAutomatic }: SplitShardCommand,
): Refused | undefined {
  const standby = extensions?.standby;
  if (standby?.role === 'demoted')
    return refused('cannot-split', 'a demoted cluster keeps its shards: split them in the new primary');
  if (standby?.role === 'standby' && (isAutomatic || shards.length >= standby.shardCount))
    return refused('cannot-split', 'a standby has the shards of its primary: split them there');
  if (isAutomatic && policy.autoSplit !== true) return refused('cannot-split', 'automatic splits are off');
  if (shards.length < limits.shardCountMax) return undefined;
  return refused('limit-reached', `the cluster has ${shards.length} shards, which is the limit`);
}

function shardProblem({ shards }: ClusterConfig, shard: number): Refused | undefined {
  const { owner, intent } = must(shards[shard], 'a shard of the map has a record');
  if (intent?.paused === true) {
    const what = `shard ${shard} cannot split during move ${intent.moveId}, which is paused`;
    return refused('cannot-split', `${what}: resume or cancel the move; see flotilla moves`);
  }
  if (intent !== undefined)
    return refused('moves-open', `shard ${shard} cannot split until move ${intent.moveId} has ended`);
  if (owner !== 0) return undefined;
  return refused('no-group-left', `shard ${shard} belongs to no group yet: run flotilla join first`);
}

function cancelSplit({ extensions }: ClusterConfig, { id, isDiskFull }: CancelSplitCommand): Decision {
  const split = extensions?.split;
  if (split?.id !== id) return unchanged(`split ${id} is not open`);
  const message = `split ${id} of shard ${split.shard} is being cancelled, unless the shard has already split`;
  if (split.cancelling) return unchanged(message);
  return {
    kind: 'changed',
    cause: cancellationCause(split.shard) + (isDiskFull ? ', because a disk is full' : ''),
    message,
    extensions: { split: { ...split, cancelling: true } },
  };
}

function splitEnded(config: ClusterConfig, { id, hasSplit }: SplitEndedCommand): Decision {
  const { shards, origins = [] } = config;
  const split = config.extensions?.split;
  if (split?.id !== id) return unchanged(`split ${id} is not open`);
  const { shard, rule } = split;
  const cause = hasSplit
    ? `shard ${shards.length} has split from shard ${shard}`
    : `the split of shard ${shard} was cancelled`;
  const ended = { kind: 'changed', cause, message: cause, extensions: { split: undefined } } as const;
  if (!hasSplit) return ended;
  const parent = must(shards[shard], 'a splitting shard exists');
  const lower = { ...parent, epoch: parent.epoch + 1 };
  const upper = upperRecord(lower, config.number + 1);
  const [isLowerPinned, isUpperPinned] = parent.pinned ? pinnedHalves(config, shard, rule) : [false, false];
  return {
    ...ended,
    shards: [...shards.with(shard, { ...lower, pinned: isLowerPinned }), { ...upper, pinned: isUpperPinned }],
    origins: [...origins, { parent: shard, rule }],
  };
}

/** A pin stays with the shard's number, unless the new number takes all keys. Splits thus add no pins (docs/internals/sharding.md). */
function pinnedHalves(config: ClusterConfig, shard: number, rule: SplitRule): readonly [boolean, boolean] {
  if (!supports(clusterFormat(config), 'unpinning')) return [true, true];
  const isRenumbered = isEmptySpan(halvesOf(shardMapOf(config).extent(shard), rule)[0]);
  return [!isRenumbered, isRenumbered];
}

/**
 * The new shard follows a move that was ordered for its keys. It needs a new move ID: a store with an earlier config, which
 * lacks the shard, would conclude that a move with the old ID has ended, and abort it.
 */
function upperRecord(lower: ShardRecord, moveId: number): ShardRecord {
  const { intent, ...record } = sendTo({ ...lower, intent: undefined }, homeOf(lower), moveId);
  return { ...record, intent: intent && { ...intent, paused: lower.intent?.paused === true } };
}
