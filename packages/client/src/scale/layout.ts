import {
  bestReplacements,
  chooseStore,
  groupBy,
  type PlacementPolicy,
  placementObstacle,
  placementViolations,
  type StoreLocation,
} from '@flotilla/base';

/** Plans the replacements that empty some stores and spread the voters evenly over the others. */

export interface LayoutStore extends StoreLocation {
  readonly isUp: boolean;
  readonly isWanted: boolean;
  /** Its voters of data groups, as the plan proceeds. */
  replicas: number;
}

export interface LayoutGroup {
  readonly gid: number;
  readonly policy: PlacementPolicy;
  /** The group does not exist yet, so its voters change without a copy. */
  readonly isNew: boolean;
  voters: readonly LayoutStore[];
}

export interface Replacement {
  readonly group: LayoutGroup;
  readonly from: LayoutStore;
  readonly to: LayoutStore;
}

/**
 * Changes the groups and the counts of the stores, and returns the replacements in order. A voter that no wanted store may
 * take stays. Each replacement lowers (unwanted voters, risk, sum of squared counts), so planning again after any prefix ends too.
 */
export function planLayout(groups: readonly LayoutGroup[], wanted: readonly LayoutStore[]): Replacement[] {
  const replacements: Replacement[] = [];
  const lighterFirst = (left: LayoutStore, right: LayoutStore): number => left.replicas - right.replicas;
  const byLoad = wanted.toSorted(lighterFirst);
  /** Changes each group at most once per pass, so that consecutive replacements can run together. */
  const sweep = (
    find: (group: LayoutGroup, byLoad: readonly LayoutStore[]) => Replacement | undefined,
  ): boolean => {
    let isChanged = false;
    for (const group of groups) {
      const found = find(group, byLoad);
      if (found === undefined) continue;
      isChanged = true;
      group.voters = replaced(found);
      if (!group.isNew) replacements.push(found);
      if (group.gid === 0) continue;
      found.from.replicas--;
      found.to.replicas++;
      byLoad.sort(lighterFirst);
    }
    return isChanged;
  };
  // The fullest stores give first, so that no store gives a voter away and later receives one.
  const balance = (): boolean =>
    [...new Set(wanted.map(({ replicas }) => replicas))]
      .sort((left, right) => right - left)
      .some((level) => sweep((group) => balancing(group, byLoad, level)));
  while (sweep(evacuation) || sweep(riskReduction) || balance());
  return replacements;
}

function unusedBy({ voters }: LayoutGroup, stores: readonly LayoutStore[]): LayoutStore[] {
  return stores.filter((store) => !voters.includes(store));
}

function replaced({ group, from, to }: Replacement): readonly LayoutStore[] {
  return group.voters.map((store) => (store === from ? to : store));
}

/** A voter on a store that is down goes first, because the group needs the others. */
function evacuation(group: LayoutGroup, byLoad: readonly LayoutStore[]): Replacement | undefined {
  const { policy, voters } = group;
  const unwanted = voters.filter(({ isWanted }) => !isWanted);
  for (const from of unwanted.sort((left, right) => Number(left.isUp) - Number(right.isUp))) {
    const suitable = bestReplacements(policy, voters, from.storeId, unusedBy(group, byLoad));
    const to = chooseStore(
      suitable,
      voters.filter((store) => store !== from),
    );
    if (to !== undefined) return { group, from, to };
  }
  return undefined;
}

function riskReduction(group: LayoutGroup, byLoad: readonly LayoutStore[]): Replacement | undefined {
  let least = riskOf(group.policy, group.voters);
  let best: Replacement | undefined;
  for (const from of group.voters.toSorted((left, right) => right.replicas - left.replicas)) {
    for (const to of byLoad) {
      if (least === 0) return best;
      if (group.voters.includes(to)) continue;
      const risk = riskAfter({ group, from, to });
      if (risk < least) [least, best] = [risk, { group, from, to }];
    }
  }
  return best;
}

function balancing(
  group: LayoutGroup,
  byLoad: readonly LayoutStore[],
  level: number,
): Replacement | undefined {
  if (group.gid === 0) return undefined;
  for (const from of group.voters.filter(({ replicas }) => replicas === level)) {
    const risk = riskOf(group.policy, group.voters);
    for (const to of byLoad) {
      if (to.replicas >= level - 1) break;
      if (!group.voters.includes(to) && riskAfter({ group, from, to }) <= risk) return { group, from, to };
    }
  }
  return undefined;
}

function riskAfter(replacement: Replacement): number {
  const { policy, voters } = replacement.group;
  const after = replaced(replacement);
  return placementObstacle(policy, voters, after) === undefined
    ? riskOf(policy, after)
    : Number.POSITIVE_INFINITY;
}

/** Exceeds the voters of any group, so that a risk compares its parts in order. */
const RISK_BASE = 100;

/** Counts the voters that violate the policy, then those beyond a minority on one node, then those in one zone. */
function riskOf(policy: PlacementPolicy, voters: readonly LayoutStore[]): number {
  let risk = placementViolations(policy, voters).reduce((sum, { excess }) => sum + excess, 0);
  const minority = Math.max(1, Math.floor((voters.length - 1) / 2));
  for (const level of ['node', 'zone'] as const) {
    risk *= RISK_BASE;
    for (const [domain, inside] of groupBy(voters, (store) => store[level] ?? '')) {
      if (domain !== '') risk += Math.max(0, inside.length - minority);
    }
  }
  return risk;
}
