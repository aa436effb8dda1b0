import { expect, test } from 'vitest';
import type { StoreLocation } from './failure-domains.ts';
import { Prng } from './index.ts';
import {
  bestReplacements,
  type PlacementPolicy,
  placementViolations,
  planPlacement,
} from './placement-policy.ts';

function subsets<T>(items: readonly T[], size: number): T[][] {
  if (size === 0) return [[]];
  return items.flatMap((item, at) => subsets(items.slice(at + 1), size - 1).map((rest) => [item, ...rest]));
}

test('a plan meets the policy whenever any set of stores does, and moves the fewest replicas', () => {
  const random = new Prng(1);
  for (let round = 0; round < 500; round++) {
    const stores = Array.from({ length: 7 }, (_, at) => {
      const region = ['a', 'b', 'c', 'd', undefined][random.below(5)];
      return {
        storeId: `s${at}`,
        region,
        zone: region ? region + random.below(2) : '',
        replicas: random.below(3),
      };
    });
    const policy: PlacementPolicy = {
      survive: (['zone', 'region', undefined] as const)[random.below(3)],
      regions: random.chance(0.5) ? ['a', 'b', 'c'] : undefined,
      leaderRegion: random.chance(0.5) ? 'a' : undefined,
    };
    const current: readonly StoreLocation[] = stores.slice(0, 3 + random.below(3));
    const meets = (voters: readonly StoreLocation[]): boolean =>
      placementViolations(policy, voters).length === 0;
    const moves = (voters: readonly StoreLocation[]): number =>
      voters.filter((voter) => !current.includes(voter)).length;
    const fewest = Math.min(...subsets(stores, current.length).filter(meets).map(moves));
    const planned = planPlacement(policy, current, stores);
    expect(planned && meets(planned) ? moves(planned) : Number.POSITIVE_INFINITY, `round ${round}`).toBe(
      fewest,
    );
  }
});

const located = (...ids: string[]) =>
  ids.map((storeId) => ({ storeId, zone: '', region: storeId[0], replicas: 0 }));

test('a single replica grows to three in order to survive', () => {
  expect(planPlacement({ survive: 'region' }, located('a1'), located('a2', 'b1', 'c1'))).toEqual(
    located('a1', 'b1', 'c1'),
  );
});

test('a replacement prefers the leader region, but does not wait for it', () => {
  const best = (...ids: string[]) =>
    bestReplacements(
      { survive: 'region', leaderRegion: 'a' },
      located('a1', 'b1', 'c1'),
      'a1',
      located(...ids),
    );
  expect(best('b2', 'd1', 'a2')).toEqual(located('a2'));
  expect(best('b2', 'd1')).toEqual(located('d1'));
  expect(best('b2')).toEqual([]);
});
