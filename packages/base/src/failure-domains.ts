import { groupBy } from './group-by.ts';
import type { StoreId } from './ids.ts';

/** A failure domain is a node (one machine), a zone or a region. Stores in the same domain can fail together. */

export interface StoreLocation {
  readonly storeId: StoreId;
  /** Empty if unknown. */
  readonly zone: string;
  /** Empty or absent if unknown. */
  readonly node?: string | undefined;
  /** Empty or absent if unknown. */
  readonly region?: string | undefined;
}

export interface FailureDomain {
  readonly level: 'node' | 'zone';
  /** `node worker-1` or `zone eu-west-1a`. */
  readonly name: string;
  readonly stores: readonly StoreId[];
}

export type DomainLevel = 'node' | 'zone' | 'region';

/** With fewer regions, one of them holds a quorum in every placement. */
export const REGIONS_MIN = 3;

/** Leaves out the regions whose stores all hold read replicas. */
export function votingRegions(stores: readonly Partial<PlacementCandidate>[]): string[] {
  return [
    ...new Set(stores.flatMap(({ region, hasReadReplicas }) => (region && !hasReadReplicas ? region : []))),
  ];
}

/** Returns the members in the same domain as `store`. An unknown domain has no members. */
function sharing<T extends StoreLocation>(
  level: DomainLevel,
  store: StoreLocation,
  members: readonly T[],
): T[] {
  return store[level] ? members.filter((member) => member[level] === store[level]) : [];
}

/**
 * Returns the node or else the zone whose loss would leave a group on these stores without a quorum. Groups of one
 * or two replicas are exempt, because no placement lets them tolerate a failure.
 */
export function quorumDomain(members: readonly StoreLocation[]): FailureDomain | undefined {
  return domainWithQuorum(['node', 'zone'], members);
}

export function domainWithQuorum<L extends DomainLevel>(
  levels: readonly L[],
  members: readonly StoreLocation[],
): (Omit<FailureDomain, 'level'> & { readonly level: L }) | undefined {
  if (members.length < 3) return undefined;
  for (const level of levels) {
    for (const member of members) {
      const stores = sharing(level, member, members).map(({ storeId }) => storeId);
      if (2 * stores.length >= members.length) return { level, name: `${level} ${member[level]}`, stores };
    }
  }
  return undefined;
}

export interface PlacementCandidate extends StoreLocation {
  /** The number of replicas that the store holds. */
  readonly replicas: number;
  /** Whether the store holds read replicas. Such a store is probably remote, so it is the last choice for a voter. */
  readonly hasReadReplicas?: boolean;
}

/** Whether a group of `size` voters would lose its quorum with the node of `store`, if that store joined these members. */
export function concentratesOnNode(
  store: StoreLocation,
  members: readonly StoreLocation[],
  size: number,
): boolean {
  return size >= 3 && 2 * (sharing('node', store, members).length + 1) >= size;
}

/**
 * Chooses the store for a group's next replica: the one that shares a node with the fewest members, then a
 * zone, then a region if there are three, then the one with the fewest replicas, then the first. Returns undefined if all are
 * members. A store with read replicas is chosen only if each other would put a quorum of the `size` voters on one node.
 *
 * Apply reaches this through `planPlacement`, to test whether a policy can be met. A new ranking must not change that answer.
 */
export function chooseStore<T extends PlacementCandidate>(
  candidates: readonly T[],
  members: readonly StoreLocation[],
  size: number = members.length + 1,
): T | undefined {
  const isUnsafe = (store: T): number => Number(concentratesOnNode(store, members, size));
  const shared = (level: DomainLevel, store: T): number => sharing(level, store, members).length;
  const countsRegions = votingRegions([...candidates, ...members]).length >= REGIONS_MIN;
  return candidates
    .filter(({ storeId }) => !members.some((member) => member.storeId === storeId))
    .sort(
      (left, right) =>
        isUnsafe(left) - isUnsafe(right) ||
        Number(left.hasReadReplicas === true) - Number(right.hasReadReplicas === true) ||
        shared('node', left) - shared('node', right) ||
        shared('zone', left) - shared('zone', right) ||
        (countsRegions ? shared('region', left) - shared('region', right) : 0) ||
        left.replicas - right.replicas,
    )[0];
}

/** The number of voters for a new group: the most common one among the existing groups, or three. A tie goes to the larger. */
export function usualVoterCount(groups: readonly { readonly replicas: readonly unknown[] }[]): number {
  const bySize = [...groupBy(groups, ({ replicas }) => replicas.length)];
  bySize.sort(([size, some], [otherSize, others]) => others.length - some.length || otherSize - size);
  return bySize[0]?.[0] ?? 3;
}

/** Whether some stores share a node, and others are elsewhere. */
export function sharesNodes(stores: readonly Pick<StoreLocation, 'node'>[]): boolean {
  const { size } = new Set(stores.map((store) => store.node || store));
  return size > 1 && size < stores.length;
}
