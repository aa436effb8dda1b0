import { DISK_RESERVE_BYTES, IncomingData, type StoreDisk } from './disk-room.ts';
import {
  bestStores,
  type DomainLevel,
  type PlacementCandidate,
  quorumDomain,
  REGIONS_MIN,
  type StoreLocation,
} from './failure-domains.ts';
import { bestReplacements, type PlacementPolicy } from './placement-policy.ts';

/** The rule by which the controller, every planner and `doctor` choose the store of a voter (docs/internals/placement.md). */

export { domainWithQuorum, exposure, holdsOnlyReadReplicas, votingRegions } from './failure-domains.ts';

export interface KnownStore extends PlacementCandidate, StoreDisk {
  readonly isUp: boolean;
  readonly draining: boolean;
  /** Changes as a plan proceeds. */
  replicas: number;
}

type Places = readonly { readonly storeId: string }[];

interface Membership {
  readonly stores: readonly (StoreLocation & { readonly draining: boolean })[];
  readonly groups: readonly { readonly learners?: Places | undefined }[];
}

/** Combines the config with what the stores report. The voters of the `counted` groups are the load. */
export function knownStores(
  { stores, groups }: Membership,
  reports: readonly (Partial<StoreDisk> & { readonly storeId: string; readonly up: boolean })[],
  counted: readonly { readonly replicas: Places }[] = [],
): KnownStore[] {
  const byId = new Map(reports.map((report) => [report.storeId, report]));
  const remote = new Set(groups.flatMap(({ learners = [] }) => learners.map(({ storeId }) => storeId)));
  const counts = new Map<string, number>();
  for (const { storeId } of counted.flatMap(({ replicas }) => replicas))
    counts.set(storeId, (counts.get(storeId) ?? 0) + 1);
  return stores.map(({ storeId, zone, region, node: registered, draining }) => {
    const { up: isUp = false, node, diskFreeBytes = Infinity, diskTotalBytes = 0 } = byId.get(storeId) ?? {};
    // A store that did not answer is not known to be full.
    const disk = { diskFreeBytes: isUp ? diskFreeBytes : Infinity, diskTotalBytes };
    const load = { replicas: counts.get(storeId) ?? 0, hasReadReplicas: remote.has(storeId) };
    return { storeId, zone, region, node: node ?? registered, isUp, draining, ...disk, ...load };
  });
}

export function isUsable({ isUp, draining }: KnownStore): boolean {
  return isUp && !draining;
}

/** Returns the stores that can receive a replica of this size now. */
export function receivers(
  stores: readonly KnownStore[],
  bytes = 0,
  incoming: IncomingData = new IncomingData(),
): KnownStore[] {
  return stores.filter((store) => isUsable(store) && incoming.hasRoom(store, bytes));
}

/** The domains to spread a group over, narrowest first. A policy with `survive` decides about regions itself. */
export function levelsOf(policy: PlacementPolicy, regions: readonly string[]): DomainLevel[] {
  const allowed = regions.filter((region) => policy.regions?.includes(region) ?? true);
  return policy.survive === undefined && allowed.length >= REGIONS_MIN
    ? ['node', 'zone', 'region']
    : ['node', 'zone'];
}

/** Whether a change of voters makes the quorum depend on a node or a zone, and on a narrower domain than before. */
export function weakens(before: readonly StoreLocation[], after: readonly StoreLocation[]): boolean {
  const level = quorumDomain(after)?.level;
  return level !== undefined && ![level, 'node'].includes(quorumDomain(before)?.level ?? '');
}

/**
 * Returns the best stores to replace the voter on `from`, the least loaded first. They can be full or down, because a weaker
 * placement would outlast that. The caller then waits or refuses. Apply depends on the result, so a change needs a new format.
 */
export function bestReceivers<T extends KnownStore>(
  { policy, voters }: { readonly policy: PlacementPolicy; readonly voters: readonly KnownStore[] },
  from: string,
  candidates: readonly T[],
  isFit: (store: T) => boolean = ({ diskFreeBytes }) => diskFreeBytes > DISK_RESERVE_BYTES,
  staying: readonly KnownStore[] = voters.filter(({ storeId }) => storeId !== from),
): T[] {
  const unused = candidates.filter((store) => !voters.includes(store));
  return bestStores(bestReplacements(policy, voters, from, unused), staying, voters.length, {
    isUnfit: (store) => !isFit(store),
    weakensGroup: (store) => weakens(voters, [...staying, store]),
    isDown: ({ isUp }) => !isUp,
  }).sort((left, right) => left.replicas - right.replicas);
}
