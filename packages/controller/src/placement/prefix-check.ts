import { must, type StoreId } from '@flotilla/base';
import { type ClusterConfig, namedReplicas, type PrefixPlacement, type TierRule } from '@flotilla/wire';
import { placedShards } from '@flotilla/wire/internal/placed-ranges';
import {
  hasPoolPolicy,
  poolObstacle,
  prefixPlacementsOf,
  storesOutside,
} from '@flotilla/wire/internal/pools';
import { publishedShard } from '@flotilla/wire/internal/shard-map';
import { groupOf } from '../membership/targets.ts';
import { homeOf } from '../planner/intents.ts';
import { formatList } from '../text.ts';

/** The check that every config change passes: it takes no placed prefix out of its regions (docs/internals/placement.md). */

/** A group that holds or receives a placed shard, although it is not in the rule's pool. */
export interface PrefixViolation extends PrefixPlacement {
  readonly shard: number;
  readonly gid: number;
  /** What the group has that excludes it from the pool. */
  readonly obstacle: string;
  /** Whether the shard stays there after its open moves. */
  readonly isHome: boolean;
}

/** Only a recovery causes a violation that lasts. Others end with the moves that a new rule starts. */
export function prefixViolations(
  config: ClusterConfig,
  rules: readonly PrefixPlacement[] = prefixPlacementsOf(config),
): PrefixViolation[] {
  return rules.flatMap((rule) =>
    placedShards(config, rule).flatMap((shard) => {
      const record = must(config.shards[shard], 'a placed shard exists');
      const home = homeOf(record);
      const gids = [record.owner, record.intent?.target, home];
      return config.groups.flatMap((group) => {
        const { gid } = group;
        const obstacle = gids.includes(gid) ? poolObstacle(config, group, rule.regions) : undefined;
        return obstacle === undefined ? [] : { ...rule, shard, gid, obstacle, isHome: gid === home };
      });
    }),
  );
}

/** Returns why a change is refused. Existing violations are tolerated, so that the changes which end them can pass. */
export function prefixProblem(before: ClusterConfig, after: ClusterConfig): string | undefined {
  const rules = prefixPlacementsOf(after);
  const known = prefixViolations(before, rules);
  const violations = prefixViolations(after);
  // A new shard inherits the violations of the shard that it has split from.
  const added = violations.find(
    ({ prefix, shard, gid, isHome }) =>
      !known.some(
        (old) =>
          old.shard === publishedShard(before, shard) &&
          old.prefix === prefix &&
          old.gid === gid &&
          (old.isHome || !isHome),
      ),
  );
  const caused = added ?? violations.flatMap((each) => worsened(before, after, each) ?? [])[0];
  if (caused !== undefined) {
    const what = `its shard ${caused.shard} would be in group ${caused.gid} with ${caused.obstacle}`;
    const advice = added || caused.isHome ? 'stay within the rule, or remove it first' : 'wait for that move';
    return `${ruleText(caused)}, but ${what}: ${advice}; see flotilla placement`;
  }
  for (const rule of rules) {
    if (!hasLiveHome(after, rule) && hasLiveHome(before, rule)) {
      const advice = `first join another group whose own policy has --regions ${rule.regions.join(',')}, or remove the rule`;
      return `${ruleText(rule)}, and no group would be left to hold it: ${advice}`;
    }
    const offloading = offloadingRule(after, rule.prefix);
    if (offloading !== undefined) {
      const what = `the tiering rule for "${offloading.prefix}" would offload its values`;
      return `${ruleText(rule)}, but ${what}: tier other prefixes only, or exempt this one with flotilla tier recall`;
    }
  }
  return undefined;
}

/** Whether a new replica on the store would copy a placed shard out of its regions, before the shard has left the group. */
export function wouldLeaveRegions(config: ClusterConfig, gid: number, storeId: StoreId): boolean {
  const rules = prefixPlacementsOf(config).filter(
    ({ regions }) => !regions.includes(regionOf(config, storeId)) && isWithin(config, gid, regions),
  );
  return prefixViolations(config, rules).some((violation) => violation.gid === gid);
}

function isWithin(config: ClusterConfig, gid: number, regions: readonly string[]): boolean {
  const group = groupOf(config, gid);
  return (
    group !== undefined &&
    namedReplicas(group).every(({ storeId }) => regions.includes(regionOf(config, storeId)))
  );
}

function regionOf({ stores }: ClusterConfig, storeId: StoreId): string {
  return stores.find((store) => store.storeId === storeId)?.region ?? '';
}

/**
 * A group that is within the regions must stay there until the shard has left it. A pool's group that was recovered
 * elsewhere must keep its policy, and may gain no further store outside its regions.
 */
function worsened(
  before: ClusterConfig,
  after: ClusterConfig,
  violation: PrefixViolation,
): PrefixViolation | undefined {
  const { gid, regions, isHome } = violation;
  if (isWithin(before, gid, regions) && !isWithin(after, gid, regions))
    return { ...violation, obstacle: 'a replica elsewhere before it has moved to its pool' };
  if (!isHome || !hasPoolPolicy(before, gid, regions)) return undefined;
  const groupIn = (config: ClusterConfig) =>
    must(groupOf(config, gid), 'the group of a known violation exists');
  const tolerated = storesOutside(before, groupIn(before), regions).map(({ storeId }) => storeId);
  const obstacle = poolObstacle(after, groupIn(after), regions, tolerated);
  return obstacle === undefined ? undefined : { ...violation, obstacle };
}

export function ruleText({ prefix, regions }: PrefixPlacement): string {
  return `prefix "${prefix}" must stay in ${formatList(regions)}`;
}

export function violationText({ shard, gid, obstacle, isHome }: PrefixViolation): string {
  return `shard ${shard} ${isHome ? 'is in' : 'has not yet left'} group ${gid}, which has ${obstacle}`;
}

function hasLiveHome(config: ClusterConfig, rule: PrefixPlacement): boolean {
  return placedShards(config, rule).every((shard) => {
    const home = homeOf(must(config.shards[shard], 'a placed shard exists'));
    return config.groups.some(({ gid, leaving }) => gid === home && !leaving);
  });
}

/** Of the tiering rules that cover the whole prefix, only the longest applies. Receipts are too small to be offloaded. */
function offloadingRule({ extensions }: ClusterConfig, prefix: string): TierRule | undefined {
  const rules = extensions?.tiering?.rules ?? [];
  const covering = rules.findLast((rule) => prefix.startsWith(rule.prefix));
  return rules.find(
    (rule) => rule.afterMs !== undefined && (rule === covering || rule.prefix.startsWith(prefix)),
  );
}
