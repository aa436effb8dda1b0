import { formatPlacement, placementOf } from '@flotilla/base';
import { groupOf, intendedStores } from '@flotilla/controller';
import type { ClusterConfig, GroupRecord } from '@flotilla/wire';
import { CheckFailure } from '../checkers/failure.ts';
import type { SimWorld } from '../world/sim-world.ts';
import { checkPlacedPrefixes } from './prefix-checker.ts';

export interface RegionCounts {
  /** Joins and membership changes that a placement policy constrained. */
  constrained: number;
  /** Checks of a config against the rule of a prefix. */
  prefixChecks?: number;
}

/** Checks that no config orders a group out of compliance with its policy. It shares no rule with the controller. */
export class PlacementChecker {
  readonly counts: Required<RegionCounts> = { constrained: 0, prefixChecks: 0 };

  constructor({ configs, hasher }: SimWorld) {
    const { onConfig } = configs;
    configs.onConfig = (config, before) => {
      onConfig(config, before);
      if (before === undefined) return;
      this.counts.prefixChecks += checkPlacedPrefixes(config, before, hasher);
      for (const group of [config.controller, ...config.groups]) this.#check(config, before, group);
    };
  }

  #check(config: ClusterConfig, before: ClusterConfig, group: GroupRecord): void {
    const policy = placementOf(config.extensions?.placements, group.gid);
    const ordered = orderedStores(config, before, group);
    if (ordered === undefined || (policy.survive ?? policy.regions) === undefined) return;
    const complies = (stores: readonly string[]): boolean => {
      const regions = stores.map((id) => config.stores.find(({ storeId }) => storeId === id)?.region ?? '');
      const survives = (lost: string): boolean =>
        lost !== '' && 2 * regions.filter((each) => each !== lost).length > regions.length;
      return regions.every(
        (region) =>
          policy.regions?.includes(region) !== false && (policy.survive !== 'region' || survives(region)),
      );
    };
    const isNew = groupOf(before, group.gid) === undefined;
    const current = group.replicas.map(({ storeId }) => storeId);
    if (!isNew && !(complies(current) && complies(intendedStores(before, group)))) return;
    this.counts.constrained++;
    if (complies(ordered)) return;
    const order = `config ${config.number} (${config.cause}) sends group ${group.gid} to ${ordered.join(', ')}`;
    throw new CheckFailure('placement', `${order}, against its policy: ${formatPlacement(policy)}`);
  }
}

/** The stores of a join, target or replacement that this config starts. */
function orderedStores(
  config: ClusterConfig,
  before: ClusterConfig,
  group: GroupRecord,
): readonly string[] | undefined {
  const { gid, incarnation, replicas, change } = group;
  const intended = intendedStores(config, group);
  if (incarnation === config.number) return intended;
  if (config.extensions?.replicaTargets?.some((target) => target.gid === gid))
    return intended.join() === intendedStores(before, group).join() ? undefined : intended;
  if (change?.id !== config.number) return undefined;
  return replicas.map((place) => (place.raftId === change.remove ? change.add : place).storeId);
}
