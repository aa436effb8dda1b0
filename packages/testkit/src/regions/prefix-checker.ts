import { utf8Encode } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import { type ClusterConfig, namedReplicas, type PrefixPlacement, shardOf } from '@flotilla/wire';
import { CheckFailure } from '../checkers/failure.ts';

/**
 * Checks that a config adds no group with a replica outside the regions to those that hold or will hold a placed prefix.
 * It shares no rule with the controller. Returns the number of rules checked.
 */
export function checkPlacedPrefixes(config: ClusterConfig, before: ClusterConfig, hasher: Hasher): number {
  const rules = config.extensions?.prefixPlacements ?? [];
  for (const rule of rules) {
    const former = groupsOutside(before, rule, hasher);
    const added = groupsOutside(config, rule, hasher).find((gid) => !former.includes(gid));
    if (added === undefined) continue;
    const change = `config ${config.number} (${config.cause}) takes ${rule.prefix} out of ${rule.regions.join(', ')}`;
    throw new CheckFailure('placement', `${change}, through group ${added}`);
  }
  return rules.length;
}

function groupsOutside(
  { shards, groups, stores }: ClusterConfig,
  { prefix, regions }: PrefixPlacement,
  hasher: Hasher,
): number[] {
  const { owner, intent } = shards[shardOf(utf8Encode(`${prefix}key`), shards.length, hasher)] ?? {};
  const inside = stores.filter(({ region = '' }) => regions.includes(region)).map(({ storeId }) => storeId);
  return groups
    .filter(({ gid }) => [owner, intent?.target, intent?.next].includes(gid))
    .filter((group) => namedReplicas(group).some(({ storeId }) => !inside.includes(storeId)))
    .map(({ gid }) => gid);
}
