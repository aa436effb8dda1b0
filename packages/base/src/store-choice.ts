import { DISK_RESERVE_BYTES, IncomingData, type StoreDisk } from './disk-room.ts';
import {
  chooseStore,
  concentratesOnNode,
  type DomainLevel,
  domainWithQuorum,
  type PlacementCandidate,
  REGIONS_MIN,
  type StoreLocation,
} from './failure-domains.ts';
import { bestReplacements, type PlacementPolicy } from './placement-policy.ts';

/** The rule by which every planner and `doctor` choose the store of a voter (decision 182). Apply must not use it. */

export { domainWithQuorum, votingRegions } from './failure-domains.ts';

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

/** Combines the config with what the stores report. `voters` are the replicas that count as load. */
export function knownStores(
  { stores, groups }: Membership,
  reports: readonly (Partial<StoreDisk> & { readonly storeId: string; readonly up: boolean })[],
  voters: Places = [],
): KnownStore[] {
  const byId = new Map(reports.map((report) => [report.storeId, report]));
  const remote = new Set(groups.flatMap(({ learners = [] }) => learners.map(({ storeId }) => storeId)));
  const counts = new Map<string, number>();
  for (const { storeId } of voters) counts.set(storeId, (counts.get(storeId) ?? 0) + 1);
  return stores.map(({ storeId, zone, region, draining }) => {
    const { up: isUp = false, node, diskFreeBytes = Infinity, diskTotalBytes = 0 } = byId.get(storeId) ?? {};
    // A store that did not answer is not known to be full.
    const disk = { diskFreeBytes: isUp ? diskFreeBytes : Infinity, diskTotalBytes };
    const load = { replicas: counts.get(storeId) ?? 0, hasReadReplicas: remote.has(storeId) };
    return { storeId, zone, region, node, isUp, draining, ...disk, ...load };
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

/** 0 if no single domain holds a quorum of these voters. Otherwise, the narrower that domain, the higher the result. */
export function exposure(levels: readonly DomainLevel[], voters: readonly StoreLocation[]): number {
  const domain = domainWithQuorum(levels, voters);
  return domain === undefined ? 0 : levels.length - levels.indexOf(domain.level);
}

/**
 * Chooses the store that replaces the voter on `from`, or undefined if the policy allows none. It chooses a store that is full
 * or down rather than put a quorum on one node, because replicas do not move back. The caller then waits or refuses.
 */
export function chooseReceiver<T extends KnownStore>(
  { policy, voters }: { readonly policy: PlacementPolicy; readonly voters: readonly KnownStore[] },
  from: string,
  candidates: readonly T[],
  hasRoom: (store: T) => boolean = ({ diskFreeBytes }) => diskFreeBytes > DISK_RESERVE_BYTES,
  staying: readonly KnownStore[] = voters.filter(({ storeId }) => storeId !== from),
): T | undefined {
  const unused = candidates.filter((store) => !voters.includes(store));
  const isSafe = (store: T): boolean => !concentratesOnNode(store, staying, voters.length);
  let best = bestReplacements(policy, voters, from, unused);
  for (const isBetter of [isSafe, hasRoom, ({ isUp }: T): boolean => isUp])
    if (best.some(isBetter)) best = best.filter(isBetter);
  return chooseStore(best, staying, voters.length);
}
