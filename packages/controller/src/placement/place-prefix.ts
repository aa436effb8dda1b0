import { must, utf8Encode } from '@flotilla/base';
import { type ClusterConfig, features, type JoinGroup, type PrefixPlacement } from '@flotilla/wire';
import { hasHashTag } from '@flotilla/wire/internal/extent';
import { isPlacedByTag, placedShards } from '@flotilla/wire/internal/placed-ranges';
import { readRegions } from '@flotilla/wire/internal/placement-policies';
import { poolGroups, poolsOf, prefixPlacementsOf, sameRegions } from '@flotilla/wire/internal/pools';
import { prefixPlacementLimits, samePrefixPlacements } from '@flotilla/wire/internal/prefix-placements';
import { shardMapOf } from '@flotilla/wire/internal/shard-map';
import { supports } from '@flotilla/wire/internal/versions';
import { changedConfig, type Decision, type Refused, refused, unchanged } from '../commands/decision.ts';
import { refuseWhileDoubling } from '../commands/doubling.ts';
import * as field from '../commands/fields.ts';
import { join, joinGroup } from '../commands/join.ts';
import type { CommandSpecs } from '../commands/spec.ts';
import { homeOf, sendAll, sendTo } from '../planner/intents.ts';
import { planIntoPools } from '../planner/pools.ts';
import { describeShardChanges } from '../planner/replan.ts';
import { formatGroups, formatList, plural } from '../text.ts';
import { withBounds } from './prefix-bounds.ts';
import { prefixProblem, ruleText } from './prefix-check.ts';
import { checkPolicy } from './set-placement.ts';

/** Sets the placement rule of a prefix, or removes it if `regions` is undefined. */
export interface PlacePrefixCommand {
  readonly kind: 'placePrefix';
  readonly prefix: string;
  readonly regions: readonly string[] | undefined;
  /** A group to create for the rule. An earlier join would have given it a share of all shards. */
  readonly group?: JoinGroup | undefined;
  /** Extends the rule to the locks and elections of the prefix. A rule that covers them keeps doing so. Since format 6. */
  readonly coversLocks?: boolean | undefined;
}

const readRule = field.all({
  prefix: field.text(prefixPlacementLimits.prefixBytes),
  regions: field.optional(readRegions),
  group: field.optional(joinGroup),
});
const readCoverage = field.all({ coversLocks: field.optional(field.flag) });

export const prefixCommands: CommandSpecs<PlacePrefixCommand> = {
  placePrefix: {
    since: features.prefixPlacement,
    entryFormat: ({ coversLocks }) => (coversLocks === true ? features.placedLocks : undefined),
    read: (from, format) => ({
      ...readRule(from),
      ...(supports(format, 'placedLocks') && readCoverage(from)),
    }),
    decide: ({ config }, { prefix, regions, group, coversLocks }) =>
      regions === undefined
        ? removeRule(config, prefix)
        : refuseWhileDoubling(
            config,
            place(config, ruleFor(config, { prefix, regions, coversLocks }), group),
          ),
  },
};

/** A client that does not know `coversLocks` must not remove it. The hash layout has no use for it. */
function ruleFor(config: ClusterConfig, { coversLocks, ...rule }: PrefixPlacement): PrefixPlacement {
  const former = prefixPlacementsOf(config).find(({ prefix }) => prefix === rule.prefix);
  return config.origins !== undefined && (coversLocks || former?.coversLocks)
    ? { ...rule, coversLocks: true }
    : rule;
}

function removeRule(config: ClusterConfig, prefix: string): Decision {
  const before = prefixPlacementsOf(config);
  const prefixPlacements = before.filter((rule) => rule.prefix !== prefix);
  if (prefixPlacements.length === before.length)
    return unchanged(`there is no placement rule for "${prefix}"`);
  const cause = `remove the placement rule for "${prefix}"`;
  const message = `${cause}\nits keys may move to any group at the next rebalance`;
  return { kind: 'changed', cause, message, extensions: { prefixPlacements } };
}

/** Sets a rule if its prefix has shards of its own. Otherwise checks it as if it had, so that no split is made in vain. */
function place(config: ClusterConfig, rule: PrefixPlacement, group: JoinGroup | undefined): Decision {
  const bytes = utf8Encode(rule.prefix);
  if (shardMapOf(config).layout === 'hash' && !hasHashTag(bytes)) {
    const what = `prefix "${rule.prefix}" has no hash tag, so its keys are in all shards`;
    return refused('bad-request', `${what}: use a prefix such as "{${rule.regions[0]}}/"`);
  }
  const divided = withBounds(config, rule);
  if ('kind' in divided) return divided;
  const decision = setRule(divided, rule, group);
  if (divided === config || decision.kind !== 'changed') return decision;
  const problem = prefixProblem(divided, changedConfig(divided, decision, divided));
  if (problem !== undefined) return refused('placement-violated', problem);
  const splits = plural(divided.shards.length - config.shards.length, 'split');
  const others = rule.coversLocks ? 'locks, elections and request IDs' : 'request IDs';
  const what = `prefix "${rule.prefix}" and its ${others} first need ${splits}, which cannot be undone`;
  return refused('needs-splits', `${what}\n${decision.message}`);
}

/** Records a rule, and moves the shards that are outside their pools. */
function setRule(config: ClusterConfig, rule: PrefixPlacement, group: JoinGroup | undefined): Decision {
  const { prefix, regions } = rule;
  const others = prefixPlacementsOf(config).filter((each) => each.prefix !== prefix);
  const bad = checkRule(config, rule, others) ?? checkPolicy(config, { regions });
  if (bad !== undefined) return bad;
  const joined = group && join(config, [group]);
  if (joined?.kind === 'refused') return joined;
  const isJoining = joined?.kind === 'changed';
  const groups = (isJoining ? joined.groups : undefined) ?? config.groups;
  const gids = poolGroups({ ...config, groups }, regions);
  if (group === undefined ? gids.length === 0 : !gids.includes(group.gid)) {
    const needs = `a group whose own policy has --regions ${regions.join(',')}, and whose replicas are all there`;
    const subject = group === undefined ? 'no group can' : `group ${group.gid} cannot`;
    return refused('no-group-left', `${subject} hold prefix "${prefix}": it needs ${needs}`);
  }
  const prefixPlacements = [...others, rule].sort((left, right) => (left.prefix < right.prefix ? -1 : 1));
  const placed = placedShards(config, rule);
  // A new group receives the prefix even if another group of the pool has it.
  const sent = config.shards.map((record, shard) =>
    group && isJoining && placed.includes(shard) ? sendTo(record, group.gid, config.number + 1) : record,
  );
  const ruled = { ...config, groups, shards: sent, extensions: { ...config.extensions, prefixPlacements } };
  const moves = planIntoPools(ruled, outsideTheirPools(ruled));
  const cause = ruleText(rule);
  if (!isJoining && moves.length === 0 && samePrefixPlacements(prefixPlacementsOf(config), prefixPlacements))
    return unchanged(`${cause}, as before`);
  const shards = sendAll(sent, moves, config.number + 1);
  const shared = placed.filter((shard) => isPlacedByTag(config, prefix, shard));
  const lines = [
    ...(group && isJoining ? [`group ${group.gid} joins on ${formatList(group.stores)}`] : []),
    `${cause}, on ${formatGroups(gids)}`,
    ...(rule.coversLocks ? ['the rule covers its locks and elections'] : []),
    ...(shared.length > 0
      ? [`warning: the other keys of shard ${formatList(shared)} are kept there too`]
      : []),
    ...describeShardChanges(config, { ...config, shards }),
  ];
  return {
    kind: 'changed',
    cause,
    message: lines.join('\n'),
    groups,
    shards,
    extensions: { prefixPlacements },
  };
}

function outsideTheirPools(config: ClusterConfig): ReadonlySet<number> {
  const homeAt = (shard: number): number => homeOf(must(config.shards[shard], 'a shard of a pool exists'));
  return new Set(
    poolsOf(config).flatMap(({ shards, gids }) => shards.filter((shard) => !gids.includes(homeAt(shard)))),
  );
}

function checkRule(
  config: ClusterConfig,
  rule: PrefixPlacement,
  others: readonly PrefixPlacement[],
): Refused | undefined {
  const { prefix, regions } = rule;
  if (others.length >= prefixPlacementLimits.rules)
    return refused(
      'limit-reached',
      `a cluster can place ${prefixPlacementLimits.rules} prefixes: remove a rule first`,
    );
  const shards = placedShards(config, rule);
  for (const other of others) {
    if (other.prefix.startsWith(prefix) || prefix.startsWith(other.prefix))
      return refused(
        'bad-request',
        `prefix "${prefix}" overlaps the placed prefix "${other.prefix}": remove that rule first`,
      );
    const shared = placedShards(config, other).find((shard) => shards.includes(shard));
    if (shared !== undefined && !sameRegions(other.regions, regions)) {
      const what = `${ruleText(other)}, and shares shard ${shared} with "${prefix}"`;
      return refused(
        'placement-violated',
        `${what}: choose another ${isPlacedByTag(config, prefix, shared) ? 'hash tag' : 'prefix'}`,
      );
    }
  }
  return undefined;
}
