import {
  formatList,
  formatPlacement,
  must,
  placementOf,
  planPlacement,
  plural,
  usualVoterCount,
} from '@flotilla/base';
import { knownStores, votingRegions } from '@flotilla/base/internal/store-choice';
import {
  type ClusterConfig,
  type GroupRecord,
  limits,
  namedReplicas,
  type StatusPage,
  shardCountFor,
} from '@flotilla/wire';
import { REDUNDANT_VOTERS, usefulVoters } from '@flotilla/wire/internal/redundancy';
import { RefusedError } from '../../errors.ts';
import { fewestGroups } from './fewest-groups.ts';
import { type LayoutGroup, type LayoutStore, planLayout, type Replacement } from './layout.ts';
import { doublesForGroups, doublingsFor, lacksPlacement, reservedGroups } from './shares.ts';
import type { ScaleTarget } from './steps.ts';

/** Chooses the stores, groups and voters that a cluster has after scaling (docs/internals/placement.md). */

export type ScaleStatus = Pick<StatusPage, 'stores' | 'groups'> & {
  readonly clusterId?: string;
  readonly beforeRecovery?: ClusterConfig | undefined;
  /** The disks are too full for a doubling. New groups then join without it, because they free space. */
  readonly cannotDouble?: boolean;
  /** A dry run has shown that a rebalance would move shards. */
  readonly isUneven?: boolean;
};

export interface Goal {
  readonly wanted: readonly LayoutStore[];
  readonly departing: readonly LayoutStore[];
  /** The new and the remaining data groups. */
  readonly groups: readonly LayoutGroup[];
  readonly controller: LayoutGroup;
  readonly surplus: readonly LayoutGroup[];
  readonly replacements: readonly Replacement[];
  /** The shard counts to double before the new groups join. */
  readonly doublings: readonly number[];
  /** The groups are uneven, and no join or leave will even them out. */
  readonly needsRebalance: boolean;
}

export function refusal(reason: string, message: string): RefusedError {
  return new RefusedError(message, { details: { reason } });
}

export function groupName(gid: number): string {
  return gid === 0 ? 'the controller group' : `group ${gid}`;
}

export function idsOf(stores: readonly { readonly storeId: string }[]): string[] {
  return stores.map(({ storeId }) => storeId);
}

/** Assumes that open changes succeed. Throws `RefusedError` if the target cannot be reached. */
export function goalOf(config: ClusterConfig, status: ScaleStatus, target: ScaleTarget): Goal {
  const stores = storesOf(config, status, target);
  const wanted = [...stores.values()].filter(({ isWanted }) => isWanted);
  const regions = votingRegions(wanted);
  const layoutOf = (group: GroupRecord): LayoutGroup => ({
    gid: group.gid,
    policy: placementOf(config.extensions?.placements, group.gid),
    regions,
    isNew: false,
    voters: votersAhead(group).map((storeId) => must(stores.get(storeId), 'the store of a voter')),
  });
  const controller = layoutOf(config.controller);
  const hasOwnPolicy = ({ gid }: LayoutGroup): number =>
    Number(config.extensions?.placements?.[gid] !== undefined);
  const unwanted = ({ voters }: LayoutGroup): number => voters.filter(({ isWanted }) => !isWanted).length;
  const reserved = reservedGroups(config);
  // The last groups leave, so no data moves to a group with fewer voters.
  const staying = config.groups
    .filter(({ leaving }) => !leaving)
    .map(layoutOf)
    .sort(
      (left, right) =>
        Number(reserved.has(right.gid)) - Number(reserved.has(left.gid)) ||
        right.voters.length - left.voters.length ||
        hasOwnPolicy(right) - hasOwnPolicy(left) ||
        unwanted(left) - unwanted(right),
    );
  // Surplus groups count too: their data must not end with fewer replicas because there are too few stores.
  const large = [controller, ...staying].find(({ voters }) => voters.length > wanted.length);
  if (large !== undefined) {
    const needs = `${groupName(large.gid)} needs ${plural(large.voters.length, 'store')}`;
    throw refusal('too-few-stores', `${needs}, but ${wanted.length} would remain: keep or start more stores`);
  }
  // Without another group, all unplaced shards would move into the regions of the placed ones.
  const least = Math.min(staying.length, reserved.size + 1);
  if (target.groups !== undefined && target.groups < least) {
    const what = `placed prefixes reserve ${plural(reserved.size, 'group')}`;
    throw refusal(
      'placement-violated',
      `${what}: keep at least ${plural(least, 'group')}, or see flotilla placement`,
    );
  }
  const count = Math.max(least, groupCount(config, staying, wanted, target));
  const surplus = staying.splice(count);
  for (const { voters } of staying) for (const store of voters) store.replicas++;
  const groups = [...newGroups(config, count - staying.length, wanted), ...staying];
  const replacements = planLayout([controller, ...groups], wanted, wantsFewest(config, target));
  const stuck = [controller, ...groups].find((group) => unwanted(group) > 0);
  if (stuck !== undefined) throw policyRefusal(stuck, wanted);
  const departing = [...stores.values()].filter(({ isWanted }) => !isWanted);
  const needsRebalance =
    surplus.length === 0 &&
    groups.length === staying.length &&
    (status.isUneven === true || lacksPlacement(config));
  const doublings = status.cannotDouble === true ? [] : doublingsFor(config, groups.length);
  return { wanted, departing, groups, controller, surplus, replacements, doublings, needsRebalance };
}

/** Leaves out the stores that hold only read replicas, unless the target names them. */
export function storesOf(
  { stores, groups, controller }: ClusterConfig,
  status: ScaleStatus,
  { without = [], stores: named }: ScaleTarget,
): ReadonlyMap<string, LayoutStore> {
  const used = new Set([...without, ...(named ?? []), ...[controller, ...groups].flatMap(votersAhead)]);
  const found = new Map<string, LayoutStore>();
  for (const store of knownStores({ stores, groups }, status.stores)) {
    const { storeId, draining, hasReadReplicas } = store;
    if (hasReadReplicas && !used.has(storeId)) continue;
    const isWanted = !without.includes(storeId) && (named?.includes(storeId) ?? !draining);
    // Each remaining store gets an equal share of the voters.
    found.set(storeId, { ...store, isWanted, hasReadReplicas: false });
  }
  return found;
}

/** The stores of the voters once the open change has ended. */
export function votersAhead(group: GroupRecord): string[] {
  const { change, replicas } = group;
  if (change === undefined || change.cancelling) return idsOf(replicas);
  return idsOf(namedReplicas({ ...group, learners: [] }).filter(({ raftId }) => raftId !== change.remove));
}

function wantsFewest({ policy }: ClusterConfig, target: ScaleTarget): boolean {
  return target.fewestGroups ?? policy.fewestGroups === true;
}

function groupCount(
  config: ClusterConfig,
  staying: readonly LayoutGroup[],
  wanted: readonly LayoutStore[],
  target: ScaleTarget,
): number {
  const { shards, stores, origins } = config;
  const { groups } = target;
  const hashed = doublesForGroups(config) ? shardCountFor(limits.groupsMax, shards.length) : shards.length;
  // Key ranges split by themselves, so a group without a shard receives one later.
  const most = Math.min(origins === undefined ? hashed : limits.shardCountMax, limits.groupsMax);
  if (groups === undefined && wantsFewest(config, target)) return fewestCount(config, staying, wanted, most);
  // More groups than stores were the operator's choice.
  if (groups === undefined)
    return Math.min(most, staying.length > stores.length ? staying.length : wanted.length);
  if (groups <= most) return groups;
  throw refusal(
    'limit-reached',
    `this cluster of ${plural(shards.length, 'shard')} can use at most ${plural(most, 'group')}: choose fewer`,
  );
}

/** `staying` is in the order in which groups are kept. Those with a policy of their own were placed by an operator, and stay. */
function fewestCount(
  config: ClusterConfig,
  staying: readonly LayoutGroup[],
  wanted: readonly LayoutStore[],
  most: number,
): number {
  const placements = config.extensions?.placements;
  const shapes = staying.map(({ policy, voters }) => ({ policy, size: voters.length }));
  const usual = { policy: placementOf(placements, 'default'), size: newGroupSize(config, wanted) };
  const least = Math.max(1, 1 + staying.findLastIndex(({ gid }) => placements?.[gid] !== undefined));
  return fewestGroups(wanted, (index) => shapes[index] ?? usual, least, most);
}

/** A new group does not inherit a count below three, even a chosen one. */
function newGroupSize(config: ClusterConfig, wanted: readonly LayoutStore[]): number {
  const usual =
    config.groups.length === 0 && wanted.length < REDUNDANT_VOTERS ? 1 : usualVoterCount(config.groups);
  return Math.max(usual, usefulVoters(config, wanted));
}

function newGroups(config: ClusterConfig, count: number, wanted: readonly LayoutStore[]): LayoutGroup[] {
  const size = newGroupSize(config, wanted);
  const firstGid = (config.groups.at(-1)?.gid ?? 0) + 1;
  return Array.from({ length: count }, (_, at) => {
    const group = { gid: firstGid + at, policy: placementOf(config.extensions?.placements, firstGid + at) };
    const chosen = planPlacement(group.policy, [], wanted, size);
    if (chosen === undefined) throw policyRefusal(group, wanted);
    const voters = wanted.filter((store) => chosen.includes(store));
    for (const store of voters) store.replicas++;
    return { ...group, regions: votingRegions(wanted), isNew: true, voters };
  });
}

function policyRefusal(
  { gid, policy }: Pick<LayoutGroup, 'gid' | 'policy'>,
  wanted: readonly LayoutStore[],
): RefusedError {
  return refusal(
    'placement-violated',
    `stores ${formatList(idsOf(wanted))} cannot meet the placement policy of ${groupName(gid)} ` +
      `(${formatPlacement(policy)}): keep or start more stores, or see flotilla placement`,
  );
}
