import { chooseVoters, placementOf, type StoreLocation } from '@flotilla/base';
import { recoveryCount } from './cluster-id.ts';
import type { ClusterConfig, GroupRecord } from './config.ts';

/** The author of the configs that a recovery writes. Stored histories contain this text, so it must not change. */
export const RECOVERY_AUTHOR = 'flotilla recover';

/** The cause of such a config is this text, followed by a time up to which every group has its writes. */
export const RECOVERY_CAUSE = 'recover from a lost quorum, keeping the writes before ';

/** The fewest voters with which a group survives a failure. */
export const REDUNDANT_VOTERS = 3;

/** The groups that survive no failure, with the controller first. A group that is leaving does not count. */
export function underReplicatedGroups({ controller, groups }: ClusterConfig): GroupRecord[] {
  return groups.length === 0 ? [] : [controller, ...groups].filter(isUnderReplicated);
}

/**
 * Whether only an operator can have given a group fewer than three voters, by naming its stores (docs/internals/placement.md#missing-voters). That is so
 * if the cluster has had three stores from its start, and no recovery has removed voters.
 */
export function hasChosenVoterCounts(clusterId: string, { controller }: ClusterConfig): boolean {
  const voters = Math.min(controller.founders.length, controller.replicas.length);
  return voters >= REDUNDANT_VOTERS && recoveryCount(clusterId) === 0;
}

/**
 * The groups to which `scale` adds voters: those that have fewer than three, and fewer than `stores` allow, but not by choice.
 * The controller comes last, because its voters would make the counts of the others appear chosen.
 */
export function groupsLackingVoters(
  clusterId: string,
  config: ClusterConfig,
  stores?: readonly StoreLocation[],
): GroupRecord[] {
  if (hasChosenVoterCounts(clusterId, config)) return [];
  const small = [...config.groups, config.controller].filter(isUnderReplicated);
  if (small.length === 0) return [];
  const usable = stores ?? votingStores(config);
  return small.filter(({ gid, replicas }) => replicas.length < allowedVoters(config, gid, usable));
}

/** The most voters, up to three, that a group's placement policy allows on these stores. */
export function allowedVoters(config: ClusterConfig, gid: number, stores: readonly StoreLocation[]): number {
  const policy = placementOf(config.extensions?.placements, gid);
  const candidates = stores.map((store) => ({ ...store, replicas: 0 }));
  const voters = chooseVoters(policy, [], candidates, REDUNDANT_VOTERS);
  // Such a policy cannot be met with fewer.
  return policy.survive !== undefined && voters.length < REDUNDANT_VOTERS ? 0 : usefulVoters(config, voters);
}

/** The most voters, up to three, that add safety on these stores. The stores of one node count once, unless the cluster was founded on several. */
export function usefulVoters({ controller }: ClusterConfig, stores: readonly StoreLocation[]): number {
  const nodes = new Set(stores.map((store) => store.node || store)).size;
  return Math.min(REDUNDANT_VOTERS, stores.length, Math.max(nodes, controller.founders.length));
}

/** The stores that neither drain nor hold only read replicas. */
export function votingStores({ stores, groups, controller }: ClusterConfig): StoreLocation[] {
  const voting = new Set([controller, ...groups].flatMap(({ replicas }) => replicas.map(idOf)));
  const reading = new Set(groups.flatMap(({ learners = [] }) => learners.map(idOf)));
  return stores.filter(
    ({ storeId, draining }) => !draining && (voting.has(storeId) || !reading.has(storeId)),
  );
}

function isUnderReplicated({ leaving, replicas }: GroupRecord): boolean {
  return !leaving && replicas.length < REDUNDANT_VOTERS;
}

function idOf({ storeId }: { readonly storeId: string }): string {
  return storeId;
}
