import { utf8Encode } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import { type ClusterConfig, namedReplicas, type PrefixPlacement } from '@flotilla/wire';
import { shardMapOf } from '@flotilla/wire/internal/shard-map';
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
  config: ClusterConfig,
  { prefix, regions, coversLocks }: PrefixPlacement,
  hasher: Hasher,
): number[] {
  const { shards, groups, stores } = config;
  const locks = coversLocks ? [`flotilla/lock/${prefix}`, `flotilla/election/${prefix}`] : [];
  const holders = [prefix, `flotilla/request/${prefix}`, ...locks]
    .flatMap((each) => shardMapOf(config).coveringPrefix(utf8Encode(each), hasher))
    .flatMap(({ shard }) => [
      shards[shard]?.owner,
      shards[shard]?.intent?.target,
      shards[shard]?.intent?.next,
    ]);
  const inside = stores.filter(({ region = '' }) => regions.includes(region)).map(({ storeId }) => storeId);
  return groups
    .filter(({ gid }) => holders.includes(gid))
    .filter((group) => namedReplicas(group).some(({ storeId }) => !inside.includes(storeId)))
    .map(({ gid }) => gid);
}
