import { type PlacementPolicies, placementOf, placementViolations, planPlacement } from '@flotilla/base';
import type { ClusterConfig } from '@flotilla/client';
import { type Topology, withReadReplicas } from './placement.ts';

/** A group that violates its placement policy. */
export interface Relocation {
  readonly gid: number;
  readonly reason: string;
  readonly from: readonly string[];
  /** Undefined if the running stores offer no better placement. */
  readonly to: readonly string[] | undefined;
}

/** Chooses stores for the groups that violate their policies. Each choice counts towards the load of the next. */
export function planRelocations(
  config: ClusterConfig,
  topology: Topology,
  policies: PlacementPolicies | undefined,
  gids: readonly number[],
): Relocation[] {
  const usable = withReadReplicas(topology, config)
    .stores.map((store) => ({ ...store }))
    .filter(
      ({ storeId, up }) => up && config.stores.some((store) => store.storeId === storeId && !store.draining),
    );
  const groups = [config.controller, ...config.groups].filter(({ gid }) => gids.includes(gid));
  return groups.flatMap(({ gid, replicas }): Relocation[] => {
    const policy = placementOf(policies, gid);
    const from = replicas.map(({ storeId }) => storeId);
    const violations = placementViolations(
      policy,
      config.stores.filter(({ storeId }) => from.includes(storeId)),
    );
    if (violations.length === 0) return [];
    const reason = violations.map((violation) => violation.reason).join('; ');
    // Starting from an unfinished target lets a repeated command continue it.
    const intended = config.extensions?.replicaTargets?.find((target) => target.gid === gid)?.stores ?? from;
    const kept = usable
      .filter(({ storeId }) => intended.includes(storeId))
      .sort((left, right) => left.replicas - right.replicas);
    const planned = planPlacement(policy, kept, usable, intended.length);
    if (planned === undefined || placementViolations(policy, planned).length >= violations.length)
      return [{ gid, reason, from, to: undefined }];
    const to = planned.map(({ storeId }) => storeId).sort();
    for (const store of usable)
      store.replicas += Number(to.includes(store.storeId)) - Number(from.includes(store.storeId));
    return [{ gid, reason, from, to }];
  });
}
