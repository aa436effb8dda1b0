import {
  IncomingData,
  type PlacementPolicies,
  placementOf,
  placementViolations,
  planPlacement,
} from '@flotilla/base';
import { isUsable, receivers } from '@flotilla/base/internal/store-choice';
import type { ClusterConfig } from '@flotilla/client';
import { storesWithLoad, type Topology } from './placement.ts';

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
  const usable = storesWithLoad(config, topology).filter(isUsable);
  const incoming = new IncomingData();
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
    const bytes = topology.groups.find((group) => group.gid === gid)?.bytes ?? 0;
    const planned = planPlacement(policy, kept, receivers(usable, bytes, incoming), intended.length);
    if (planned === undefined || placementViolations(policy, planned).length >= violations.length)
      return [{ gid, reason, from, to: undefined }];
    const to = planned.map(({ storeId }) => storeId).sort();
    for (const store of usable) {
      const added = Number(to.includes(store.storeId)) - Number(from.includes(store.storeId));
      store.replicas += added;
      if (added > 0) incoming.add(store, bytes);
    }
    return [{ gid, reason, from, to }];
  });
}
