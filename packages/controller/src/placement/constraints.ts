import {
  bestReplacements,
  formatPlacement,
  type PlacementPolicy,
  placementObstacle,
  placementOf,
  type StoreId,
} from '@flotilla/base';
import { bestReceivers, knownStores } from '@flotilla/base/internal/store-choice';
import {
  type ClusterConfig,
  clusterFormat,
  type GroupRecord,
  type ReplicaTarget,
  type StoreRecord,
} from '@flotilla/wire';
import { supports } from '@flotilla/wire/internal/versions';
import { stepsToTarget } from '../membership/targets.ts';

/** Applies placement policies and, since format 5, the planners' rule for choosing stores to membership changes. */

export function policyOf({ extensions }: ClusterConfig, gid: number): PlacementPolicy {
  return placementOf(extensions?.placements, gid);
}

export function votersOf({ replicas }: GroupRecord): StoreId[] {
  return replicas.map(({ storeId }) => storeId);
}

function recordsOf({ stores }: ClusterConfig, storeIds: readonly StoreId[]): StoreRecord[] {
  return stores.filter(({ storeId }) => storeIds.includes(storeId));
}

/** Returns the message that refuses a change of the group's voters, or undefined if its policy allows it. */
export function placementProblem(
  config: ClusterConfig,
  gid: number,
  before: readonly StoreId[],
  after: readonly StoreId[],
): string | undefined {
  const policy = policyOf(config, gid);
  const reason = placementObstacle(policy, recordsOf(config, before), recordsOf(config, after));
  if (reason === undefined) return undefined;
  return (
    `the placement policy of group ${gid} (${formatPlacement(policy)}) does not allow ${after.join(', ')}: ` +
    `${reason}. Choose other stores, or change the policy with flotilla placement ${gid}`
  );
}

/** Narrows the candidates for replacing the voter on `from` to the best ones, whatever their load. */
export function suitableStores(
  config: ClusterConfig,
  gid: number,
  voters: readonly StoreId[],
  from: StoreId,
  candidates: readonly StoreRecord[],
): StoreRecord[] {
  const policy = policyOf(config, gid);
  const current = recordsOf(config, voters);
  if (!supports(clusterFormat(config), 'storeChoice'))
    return config.extensions?.placements
      ? bestReplacements(policy, current, from, candidates)
      : [...candidates];
  const avoided = new Set(config.extensions?.avoidedStores);
  const reports = candidates.map(({ storeId }) => ({ storeId, up: !avoided.has(storeId) }));
  const all = [config.controller, ...config.groups];
  const known = knownStores({ groups: config.groups, stores: [...current, ...candidates] }, reports, all);
  const best = bestReceivers({ policy, voters: known.slice(0, current.length) }, from, known);
  const chosen = new Set(best.map(({ storeId }) => storeId));
  return candidates.filter(({ storeId }) => chosen.has(storeId));
}

/** Returns a draining store whose replica has other stores to go to, but none that the group's policy allows. */
export function blockedDrain(config: ClusterConfig, group: GroupRecord): StoreId | undefined {
  let voters = votersOf(group);
  for (const from of votersOf(group)) {
    if (!config.stores.some(({ storeId, draining }) => draining && storeId === from)) continue;
    const free = config.stores.filter(({ storeId, draining }) => !draining && !voters.includes(storeId));
    const [to] = suitableStores(config, group.gid, voters, from, free);
    if (to === undefined) return free.length > 0 ? from : undefined;
    voters = voters.with(voters.indexOf(from), to.storeId);
  }
  return undefined;
}

/** Orders the new stores of a target so that each replacement on the way goes to the most suitable of them. */
export function inSafeOrder(config: ClusterConfig, group: GroupRecord, target: ReplicaTarget): ReplicaTarget {
  const stores = [...target.stores];
  let voters = votersOf(group);
  for (const { remove } of stepsToTarget(group, target)) {
    const missing = stores.filter((storeId) => !voters.includes(storeId));
    const [first] = missing;
    if (remove === undefined || first === undefined) break;
    const candidates = missing.flatMap((storeId) => recordsOf(config, [storeId]));
    const next = suitableStores(config, group.gid, voters, remove.storeId, candidates)[0]?.storeId ?? first;
    const firstAt = stores.indexOf(first);
    stores[stores.indexOf(next)] = first;
    stores[firstAt] = next;
    voters = voters.with(voters.indexOf(remove.storeId), next);
  }
  return { ...target, stores };
}
