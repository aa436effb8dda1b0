import { chooseStore, type PlacementCandidate, type StoreLocation, withLeast } from './failure-domains.ts';

/**
 * Where a group's voters and its leader belong. `survive` and `regions` are requirements, and `leaderRegion` is a
 * preference.
 *
 * @privateRemarks The controller stores these decisions and texts, so changing one needs a new cluster format.
 */
export type PlacementPolicy = {
  /** The group keeps its quorum when any one domain of this kind fails. */
  readonly survive?: 'zone' | 'region' | undefined;
  /** The only regions that may hold voters. */
  readonly regions?: readonly string[] | undefined;
  readonly leaderRegion?: string | undefined;
};

/** A group ID, or all groups that have no policy of their own. */
export type PlacementScope = number | 'default';

export type PlacementPolicies = { readonly [S in PlacementScope]?: PlacementPolicy };

export interface PlacementViolation {
  readonly rule: keyof PlacementPolicy;
  /** How many replicas would have to move. */
  readonly excess: number;
  readonly reason: string;
}

/** Fewer voters survive no failure. */
const SURVIVING_VOTERS_MIN = 3;
/** Exceeds that of any group with enough voters. */
const TOO_FEW_EXCESS = 100;

export function placementOf(policies: PlacementPolicies | undefined, gid: PlacementScope): PlacementPolicy {
  return policies?.[gid] ?? policies?.default ?? {};
}

/** Returns the policies with that of one scope replaced. An undefined policy removes that of the scope. */
export function withPlacement(
  policies: PlacementPolicies | undefined,
  scope: PlacementScope,
  policy: PlacementPolicy | undefined,
): PlacementPolicies {
  const entries = Object.entries({ ...policies, [scope]: policy });
  return Object.fromEntries(entries.filter(([, each]) => each !== undefined));
}

/** `survive a region; only in ap, eu, us; leader in eu`. */
export function formatPlacement({ survive, regions, leaderRegion }: PlacementPolicy): string {
  const parts: string[] = [];
  if (survive !== undefined) parts.push(`survive a ${survive}`);
  if (regions !== undefined) parts.push(`only in ${regions.join(', ')}`);
  if (leaderRegion !== undefined) parts.push(`leader in ${leaderRegion}`);
  return parts.join('; ') || 'no constraints';
}

export function placementViolations(
  policy: PlacementPolicy,
  voters: readonly StoreLocation[],
): PlacementViolation[] {
  return [regionsViolation, survivalViolation, leaderViolation].flatMap((rule) => rule(policy, voters) ?? []);
}

/**
 * Returns why the policy forbids a change of voters; `before` is empty for a new group. A group that already violates
 * its policy may make any change that is no worse, so that it can be repaired and can improve in steps.
 */
export function placementObstacle(
  policy: PlacementPolicy,
  before: readonly StoreLocation[],
  after: readonly StoreLocation[],
): string | undefined {
  const added = after.filter(({ storeId }) => !before.some((voter) => voter.storeId === storeId));
  const outside = regionsViolation(policy, added);
  if (outside !== undefined) return outside.reason;
  const tolerated = before.length === 0 ? 0 : (survivalViolation(policy, before)?.excess ?? 0);
  const violation = survivalViolation(policy, after);
  return violation !== undefined && violation.excess > tolerated ? violation.reason : undefined;
}

/** Returns the candidates that may replace the voter on `from`, and leave the group closest to its policy. */
export function bestReplacements<T extends StoreLocation>(
  policy: PlacementPolicy,
  voters: readonly StoreLocation[],
  from: string,
  candidates: readonly T[],
): T[] {
  const staying = voters.filter(({ storeId }) => storeId !== from);
  let best = candidates.filter(
    (store) => placementObstacle(policy, voters, [...staying, store]) === undefined,
  );
  for (const rule of [survivalViolation, leaderViolation])
    best = withLeast(best, (store) => rule(policy, [...staying, store])?.excess ?? 0);
  return best;
}

/**
 * Chooses `count` voters, or three if survival needs them, and keeps as many of the current ones as the policy allows.
 * Returns undefined if no choice meets its requirements.
 */
export function planPlacement(
  policy: PlacementPolicy,
  current: readonly StoreLocation[],
  candidates: readonly PlacementCandidate[],
  count: number = current.length,
): StoreLocation[] | undefined {
  const size = policy.survive === undefined ? count : Math.max(count, SURVIVING_VOTERS_MIN);
  const voters = chooseVoters(policy, current, candidates, size);
  return voters.length === size ? voters : undefined;
}

/** Chooses as many of a group's `size` voters as the policy allows, preferring the current ones. */
export function chooseVoters(
  policy: PlacementPolicy,
  current: readonly StoreLocation[],
  candidates: readonly PlacementCandidate[],
  size: number,
): StoreLocation[] {
  const { survive, leaderRegion } = policy;
  const voters: StoreLocation[] = [];
  const fits = (store: StoreLocation): boolean => {
    if (!isAllowed(policy, store) || voters.some(({ storeId }) => storeId === store.storeId)) return false;
    if (survive === undefined) return true;
    const sharing = voters.filter((voter) => voter[survive] === store[survive]);
    return Boolean(store[survive]) && sharing.length < minorityOf(size);
  };
  const add = (isWanted: (store: StoreLocation) => boolean): boolean => {
    const store = current.find(isWanted) ?? chooseStore(candidates.filter(isWanted), voters, size);
    if (store !== undefined) voters.push(store);
    return store !== undefined;
  };
  if (leaderRegion !== undefined) add((store) => store.region === leaderRegion && fits(store));
  while (voters.length < size) if (!add(fits)) break;
  return voters;
}

function minorityOf(voters: number): number {
  return Math.floor((voters - 1) / 2);
}

function isAllowed({ regions }: PlacementPolicy, { region = '' }: StoreLocation): boolean {
  return regions?.includes(region) ?? true;
}

function namesOf(stores: readonly StoreLocation[]): string {
  return stores.map(({ storeId }) => storeId).join(', ');
}

function regionsViolation(
  policy: PlacementPolicy,
  voters: readonly StoreLocation[],
): PlacementViolation | undefined {
  const outside = voters.filter((voter) => !isAllowed(policy, voter));
  if (outside.length === 0) return undefined;
  const reason = `${namesOf(outside)} ${outside.length === 1 ? 'is' : 'are'} outside the allowed regions`;
  return { rule: 'regions', excess: outside.length, reason };
}

function survivalViolation(
  { survive }: PlacementPolicy,
  voters: readonly StoreLocation[],
): PlacementViolation | undefined {
  if (survive === undefined) return undefined;
  if (voters.length < SURVIVING_VOTERS_MIN) {
    const reason = `surviving a ${survive} takes at least ${SURVIVING_VOTERS_MIN} replicas`;
    return { rule: 'survive', excess: TOO_FEW_EXCESS, reason };
  }
  let excess = 0;
  const reasons: string[] = [];
  for (const [domain, inside] of Map.groupBy(voters, (voter) => voter[survive] ?? '')) {
    const most = domain === '' ? 0 : minorityOf(voters.length);
    if (inside.length <= most) continue;
    excess += inside.length - most;
    reasons.push(
      domain === ''
        ? `the ${survive} of ${namesOf(inside)} is unknown`
        : `losing ${survive} ${domain} (${namesOf(inside)}) would leave no quorum`,
    );
  }
  return excess === 0 ? undefined : { rule: 'survive', excess, reason: reasons.join('; ') };
}

function leaderViolation(
  { leaderRegion }: PlacementPolicy,
  voters: readonly StoreLocation[],
): PlacementViolation | undefined {
  if (leaderRegion === undefined || voters.some(({ region }) => region === leaderRegion)) return undefined;
  return { rule: 'leaderRegion', excess: 1, reason: `no replica is in the leader region ${leaderRegion}` };
}
