import { type PlacementPolicy, planPlacement } from '@flotilla/base';
import { votingRegions } from '@flotilla/base/internal/store-choice';
import { type LayoutGroup, type LayoutStore, planLayout } from './layout.ts';

/** Finds the fewest groups that load a set of stores equally (docs/internals/placement.md). */

interface GroupShape {
  readonly policy: PlacementPolicy;
  readonly size: number;
}

/**
 * Places groups on empty stores one at a time, up to one per store. Returns the first count from `least` on that
 * gives the stores the most equal shares. That is `stores / gcd(stores, size)` if nothing restricts the placement.
 *
 * The result does not depend on where the voters are now, so it stays the same while `scale` moves them.
 */
export function fewestGroups(
  wanted: readonly LayoutStore[],
  shapeAt: (index: number) => GroupShape,
  least: number,
  most: number,
): number {
  const stores = wanted.map((store) => ({ ...store, replicas: 0 }));
  const regions = votingRegions(stores);
  const groups: LayoutGroup[] = [];
  let best = { count: least, unevenness: Number.POSITIVE_INFINITY };
  let voterCount = 0;
  while (groups.length < Math.max(least, Math.min(most, stores.length))) {
    const { policy, size } = shapeAt(groups.length);
    const chosen = planPlacement(policy, [], stores, size);
    // The caller reports the policy that cannot be met.
    if (chosen === undefined) break;
    const voters = stores.filter((store) => chosen.includes(store));
    for (const store of voters) store.replicas++;
    voterCount += voters.length;
    groups.push({ gid: groups.length + 1, policy, regions, isNew: true, voters });
    if (groups.length < least) continue;
    // Placing one group at a time can miss an equal assignment.
    if (voterCount % stores.length === 0) planLayout(groups, stores, true);
    // The sum of the squared shares. A single division gives equal fractions the same value.
    const unevenness = stores.reduce((sum, { replicas }) => sum + replicas ** 2, 0) / voterCount ** 2;
    if (unevenness < best.unevenness) best = { count: groups.length, unevenness };
    if (stores.every(({ replicas }) => replicas * stores.length === voterCount)) break;
  }
  return best.count;
}
