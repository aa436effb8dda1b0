import {
  formatList,
  formatPlacement,
  type PlacementCandidate,
  type PlacementPolicy,
  placementOf,
  planPlacement,
  plural,
  usualVoterCount,
} from '@flotilla/base';
import {
  domainWithQuorum,
  holdsOnlyReadReplicas,
  isUsable,
  type KnownStore,
  knownStores,
  levelsOf,
  receivers,
  votingRegions,
} from '@flotilla/base/internal/store-choice';
import type { ClusterConfig, MembersResult } from '@flotilla/client';
import { allowedVoters, votingStores } from '@flotilla/wire/internal/redundancy';
import { CommandFailure } from '../../framework/failure.ts';

/** Chooses stores for new groups and warns about placements that one failure would make unavailable. */

/** Store IDs by group ID. */
export type Placement = Readonly<Record<number, readonly string[]>>;

/** The part of the cluster status that placement needs. */
export interface Topology {
  readonly stores: readonly (PlacementCandidate & { readonly up: boolean })[];
  readonly groups: readonly {
    readonly gid: number;
    readonly bytes?: number | undefined;
    readonly replicas: readonly { readonly storeId: string }[];
  }[];
}

export function storesWithLoad(config: ClusterConfig, { stores, groups }: Topology): KnownStore[] {
  return knownStores(config, stores, groups);
}

function storesOf({ groups }: Topology, gid: number): string[] | undefined {
  return groups.find((group) => group.gid === gid)?.replicas.map(({ storeId }) => storeId);
}

/** Fills in the stores of groups that name none. An existing group keeps its stores, so a join can be repeated. */
export function placeGroups(
  wanted: Readonly<Record<number, readonly string[] | undefined>>,
  topology: Topology,
  config: ClusterConfig,
): Placement {
  const policies = config.extensions?.placements;
  const candidates = storesWithLoad(config, topology).filter(isUsable);
  const placement: Record<number, readonly string[]> = {};
  const usual = usualVoterCount(topology.groups.filter(({ gid }) => gid !== 0));
  for (const [key, named] of Object.entries(wanted)) {
    const gid = Number(key);
    const existing = storesOf(topology, gid);
    const voters = Math.max(usual, allowedVoters(config, gid, votingStores(config)));
    const stores = named ?? existing ?? chooseStores(gid, placementOf(policies, gid), candidates, voters);
    placement[gid] = stores;
    if (existing !== undefined) continue;
    for (const candidate of candidates) if (stores.includes(candidate.storeId)) candidate.replicas++;
  }
  return placement;
}

function chooseStores(
  gid: number,
  policy: PlacementPolicy,
  candidates: readonly KnownStore[],
  voters: number,
): string[] {
  // A new group needs no snapshot, and the cluster checks that its shards fit.
  const members =
    planPlacement(policy, [], receivers(candidates), voters) ?? planPlacement(policy, [], candidates, voters);
  if (members !== undefined) return members.map(({ storeId }) => storeId);
  const problem =
    candidates.length < voters
      ? `found ${plural(candidates.length, 'store')}`
      : `no such set meets its placement policy (${formatPlacement(policy)})`;
  throw new CommandFailure(
    `group ${gid} needs ${voters} stores that are up and not draining, but ${problem}: ` +
      'start more, or name the stores with --stores',
  );
}

/** Returns the stores of the affected groups once these replacements are complete. */
export function placementAfter(replacements: MembersResult['replicas'], topology: Topology): Placement {
  const placement: Record<number, readonly string[]> = {};
  for (const { gid, from, to } of replacements) {
    const stores = placement[gid] ?? storesOf(topology, gid) ?? [];
    placement[gid] = stores.map((storeId) => (storeId === from ? to : storeId));
  }
  return placement;
}

export function placementWarnings(placement: Placement, before: Topology, config: ClusterConfig): string[] {
  const stores = storesWithLoad(config, before);
  const regions = votingRegions(stores.filter(({ draining }) => !draining));
  return Object.entries(placement).flatMap(([gid, members]) => {
    const voters = stores.filter(({ storeId }) => members.includes(storeId));
    const risks = voters
      .filter(holdsOnlyReadReplicas)
      .map(
        ({ storeId }) =>
          `store ${storeId} holds only read replicas, and writes may wait for it once it votes`,
      );
    const policy = placementOf(config.extensions?.placements, Number(gid));
    const domain = domainWithQuorum(levelsOf(policy, regions), voters);
    if (domain !== undefined)
      risks.push(`losing ${domain.name} (${formatList(domain.stores)}) would leave it without a quorum`);
    return risks.map((risk) => `warning: group ${gid}: ${risk}.`);
  });
}
