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

/** Such a store serves a remote site. `replicas` must count its voters. */
export function holdsOnlyReadReplicas({ hasReadReplicas, replicas }: Partial<PlacementCandidate>): boolean {
  return hasReadReplicas === true && !replicas;
}

export function votingRegions(stores: readonly Partial<PlacementCandidate>[]): string[] {
  return [...new Set(stores.flatMap((store) => (!holdsOnlyReadReplicas(store) && store.region) || []))];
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

/** Counts the voters beyond a minority of `size` in each domain of one level. The group survives any of them at 0. */
export function exposure(
  level: DomainLevel,
  voters: readonly StoreLocation[],
  size: number = voters.length,
): number {
  const minority = Math.max(1, Math.floor((size - 1) / 2));
  return voters.filter((voter, at) => sharing(level, voter, voters.slice(0, at)).length >= minority).length;
}

/** Whether a group of `size` voters would lose its quorum with the node of `store`, if that store joined these members. */
function concentratesOnNode(store: StoreLocation, members: readonly StoreLocation[], size: number): boolean {
  return size >= 3 && exposure('node', [...sharing('node', store, members), store], size) > 0;
}

/** Lower is better, and false is better than true. */
type Drawback<T> = (store: T) => number | boolean;

/**
 * Returns the candidates that are equally good for a group's next voter, apart from their load (docs/internals/placement.md).
 *
 * Apply depends on this ranking since format 5. In older formats, it only tests whether `planPlacement` finds any placement.
 */
export function bestStores<T extends PlacementCandidate>(
  candidates: readonly T[],
  members: readonly StoreLocation[],
  size: number,
  known: { readonly [Name in 'isUnfit' | 'weakensGroup' | 'isDown']?: Drawback<T> | undefined } = {},
): T[] {
  const countsRegions = votingRegions([...candidates, ...members]).length >= REGIONS_MIN;
  const drawbacks: (Drawback<T> | undefined)[] = [
    (store) => concentratesOnNode(store, members, size),
    known.isUnfit,
    (store) => store.hasReadReplicas === true,
    known.weakensGroup,
    known.isDown,
    (store) => sharing('node', store, members).length,
    (store) => sharing('zone', store, members).length,
    (store) => countsRegions && sharing('region', store, members).length,
  ];
  let best = candidates.filter(({ storeId }) => !members.some((member) => member.storeId === storeId));
  for (const drawback of drawbacks) if (drawback !== undefined) best = withLeast(best, drawback);
  return best;
}

export function withLeast<T>(stores: readonly T[], drawback: Drawback<T>): T[] {
  const values = stores.map((store) => Number(drawback(store)));
  const least = Math.min(...values);
  return stores.filter((_, at) => values[at] === least);
}

/** Chooses the first of the best stores that has the fewest replicas. Returns undefined if all candidates are members. */
export function chooseStore<T extends PlacementCandidate>(
  candidates: readonly T[],
  members: readonly StoreLocation[],
  size: number = members.length + 1,
): T | undefined {
  return withLeast(bestStores(candidates, members, size), ({ replicas }) => replicas)[0];
}

/** The number of voters for a new group: the most common one among the existing groups, or three. A tie goes to the larger. */
export function usualVoterCount(groups: readonly { readonly replicas: readonly unknown[] }[]): number {
  const bySize = [...Map.groupBy(groups, ({ replicas }) => replicas.length)];
  bySize.sort(([size, some], [otherSize, others]) => others.length - some.length || otherSize - size);
  return bySize[0]?.[0] ?? 3;
}

/** Whether some stores share a node, and others are elsewhere. */
export function sharesNodes(stores: readonly Pick<StoreLocation, 'node'>[]): boolean {
  const { size } = new Set(stores.map((store) => store.node || store));
  return size > 1 && size < stores.length;
}
