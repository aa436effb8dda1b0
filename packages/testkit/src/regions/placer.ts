import { formatPlacement, type PlacementPolicy } from '@flotilla/base';
import type { Decision } from '../workload/operator.ts';
import { REGIONS } from './regional-schedule.ts';

/** Sets and removes placement policies, which then constrain the other operators and self-repair. */
export const placer: Decision = ({ random, config }) => {
  const scope = random.chance(0.4)
    ? 'default'
    : (config.groups[random.below(config.groups.length + 1)]?.gid ?? 0);
  const regions = REGIONS.toSpliced(random.below(REGIONS.length), 1);
  const leaderRegion = regions[random.below(regions.length)];
  const policies: readonly (PlacementPolicy | undefined)[] = [
    undefined,
    { survive: 'region' },
    { survive: 'region', leaderRegion },
    { regions, leaderRegion },
    { leaderRegion },
  ];
  const policy = policies[random.below(policies.length)];
  const words = `placement ${scope}: ${policy === undefined ? 'removed' : formatPlacement(policy)}`;
  return { method: 'setPlacement', params: { plan: false, scope, policy }, words };
};
