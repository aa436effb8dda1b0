import {
  bestReplacements,
  formatList,
  formatRoundedDuration,
  planPlacement,
  plural,
  type StoreId,
  shell,
} from '@flotilla/base';
import { isUsable, receivers } from '@flotilla/base/internal/store-choice';
import { intendedStores, policyOf, repairDelayMs } from '@flotilla/controller';
import { type GroupRecord, incomingReplica } from '@flotilla/wire';
import {
  groupsLackingVoters,
  hasChosenVoterCounts,
  REDUNDANT_VOTERS,
  underReplicatedGroups,
  votingStores,
} from '@flotilla/wire/internal/redundancy';
import { isWidespreadOutage } from '../../repair/repair-plan.ts';
import { groupsByStore, linksToSilentStores } from './by-store.ts';
import { type FindingContext, formatGroup, formatGroups } from './context.ts';
import { locatedStores } from './located-stores.ts';
import { toleratedFailures } from './quorum.ts';

/** Finds problems with the number of replicas, and explains what self-repair does about stores that are down. */
export function findInReplication(context: FindingContext, inDownRegions: ReadonlySet<StoreId>): void {
  const { config, reports, clusterId = '' } = context;
  const running = votingStores(config).filter(({ storeId }) => reports.has(storeId));
  const lacking = config.groups.length === 0 ? [] : groupsLackingVoters(clusterId, config, running);
  if (lacking.length > 0) missingReplicas(context, lacking);
  else fewReplicas(context);
  if (!lacking.includes(config.controller)) underReplicatedController(context);
  waitingRemovals(context);
  maintenanceMode(context);
  const down = downStores(context);
  if (down.length === 0) return;
  pendingRepair(context, down);
  emptyStores(
    context,
    down.filter((storeId) => !inDownRegions.has(storeId)),
  );
}

function missingReplicas({ addProblem }: FindingContext, groups: readonly GroupRecord[]): void {
  addProblem({
    severity: 'warning',
    what: `${groupsHave(groups)} fewer replicas than the stores allow`,
    evidence: riskOf(groups),
    next: 'add the replicas, and then spread the data; --plan shows the steps first',
    command: 'flotilla scale',
  });
}

/** The operator has chosen so few replicas, or the stores allow no more. */
function fewReplicas(context: FindingContext): void {
  const { config, clusterId = '', isDev, addProblem } = context;
  const groups = underReplicatedGroups(config);
  const [first] = groups;
  // The controller alone has its own finding.
  if (first === undefined || groups.every(({ gid }) => gid === 0)) return;
  if (isDev === true && config.stores.length < REDUNDANT_VOTERS) return;
  const isChosen = hasChosenVoterCounts(clusterId, config);
  const command = isChosen ? replicasCommand(context, first, REDUNDANT_VOTERS) : '';
  const remedy = isChosen ? 'add the replicas of each group with flotilla replicas' : 'run flotilla scale';
  addProblem({
    severity: 'advice',
    what: `${groupsHave(groups)} fewer than ${REDUNDANT_VOTERS} replicas`,
    evidence: riskOf(groups),
    next: `${command === '' ? 'start stores on more machines, then ' : ''}${remedy}`,
    command,
  });
}

function groupsHave(groups: readonly GroupRecord[]): string {
  return `${formatGroups(groups.map(({ gid }) => gid))} ${groups.length === 1 ? 'has' : 'have'}`;
}

function riskOf(groups: readonly GroupRecord[]): string {
  return groups.some(({ replicas }) => replicas.length === 1)
    ? 'a group with one replica loses its data with one disk'
    : 'a group with two replicas stops when either store fails';
}

function underReplicatedController(context: FindingContext): void {
  const { config, addProblem } = context;
  const { controller } = config;
  const [most] = [...config.groups].sort((left, right) => toleratedFailures(right) - toleratedFailures(left));
  if (most === undefined || toleratedFailures(controller) >= toleratedFailures(most)) return;
  const count = 2 * toleratedFailures(most) + 1;
  addProblem({
    severity: toleratedFailures(controller) === 0 ? 'warning' : 'advice',
    what: 'the controller group is less replicated than the data',
    evidence:
      `it has ${plural(controller.replicas.length, 'replica')} and ${formatGroup(most.gid)} has ${most.replicas.length}; ` +
      'without the controller, the cluster can be neither changed nor repaired',
    next: `give it ${count} replicas`,
    command: replicasCommand(context, controller, count),
  });
}

/** Keeps the current members and adds running stores. Returns no command if there are too few. */
function replicasCommand(context: FindingContext, { gid, replicas }: GroupRecord, count: number): string {
  const { config, groups } = context;
  const bytes = groups.find((group) => group.gid === gid)?.bytes;
  const candidates = locatedStores(context).filter(isUsable);
  const members = candidates.filter(({ storeId }) => replicas.some((place) => place.storeId === storeId));
  const planned = planPlacement(policyOf(config, gid), members, receivers(candidates, bytes), count);
  const stores = planned?.map(({ storeId }) => storeId).sort();
  return stores === undefined ? '' : shell`flotilla replicas ${gid} --stores ${stores.join(',')}`;
}

/**
 * Reports removals of replicas that cannot proceed. The order of removals is fixed when they are requested, so a
 * store that fails later can block them.
 */
function waitingRemovals({ config, reports, addProblem }: FindingContext): void {
  for (const group of [config.controller, ...config.groups]) {
    const { gid, replicas, change } = group;
    const outgoing = replicas.find(({ raftId }) => raftId === change?.remove);
    if (outgoing === undefined || incomingReplica(change) !== undefined || change?.cancelling === true)
      continue;
    const remaining = replicas.filter((place) => place !== outgoing).map(({ storeId }) => storeId);
    const missing = remaining.filter((storeId) => !reports.has(storeId));
    if (2 * missing.length < remaining.length) continue;
    const intended = intendedStores(config, group);
    const isAvoidable = missing.every((storeId) => !intended.includes(storeId));
    addProblem({
      severity: 'warning',
      what: `${formatGroup(gid)} is waiting to remove its replica on ${outgoing.storeId}`,
      evidence: `the remaining replicas have no quorum without ${formatList(missing)}`,
      next: isAvoidable
        ? 'repeat the request, which removes unavailable replicas first'
        : `start ${formatList(missing)}, or cancel the change`,
      command: isAvoidable
        ? shell`flotilla replicas ${gid} --stores ${intended.join(',')}`
        : shell`flotilla replace ${gid} --cancel`,
    });
  }
}

function maintenanceMode({ config, addProblem }: FindingContext): void {
  if (config.policy.maintenance !== true) return;
  addProblem({
    severity: 'advice',
    what: 'maintenance mode is on',
    evidence: 'the replicas of a store that is down are not rebuilt, and no store is compacted automatically',
    next: 'turn it off when the work is finished',
    command: 'flotilla maintenance off',
  });
}

/** Stores that do not answer and to which no other store is connected. */
function downStores(context: FindingContext): StoreId[] {
  const silent = linksToSilentStores(context);
  return context.config.stores
    .filter(({ storeId, draining }) => !draining && silent.get(storeId)?.every(({ link }) => !link.isUp))
    .map(({ storeId }) => storeId);
}

/** Returns the stores among `down` that have a replica for which the placement policy allows a running store. */
function replaceableStores({ config, reports }: FindingContext, down: readonly StoreId[]): StoreId[] {
  const running = config.stores.filter(({ storeId, draining }) => !draining && reports.has(storeId));
  // A policy treats the stores of one zone alike, and testing all would stall a large cluster.
  const zones = [...Map.groupBy(running, ({ region, zone }) => `${region}/${zone}`).values()];
  const records = new Map(config.stores.map((store) => [store.storeId, store]));
  const blocked = new Set(down);
  for (const group of [config.controller, ...config.groups]) {
    const voters = intendedStores(config, group).flatMap((storeId) => records.get(storeId) ?? []);
    for (const { storeId } of voters.filter((voter) => blocked.has(voter.storeId))) {
      const spares = zones.flatMap((stores) => stores.find((store) => !voters.includes(store)) ?? []);
      if (bestReplacements(policyOf(config, group.gid), voters, storeId, spares).length > 0)
        blocked.delete(storeId);
    }
  }
  return down.filter((storeId) => !blocked.has(storeId));
}

/**
 * Reports a self-repair that is about to start. Replicas do not move back, so the operator should learn of a repair
 * before it starts.
 */
function pendingRepair(context: FindingContext, down: readonly StoreId[]): void {
  const { config, addProblem } = context;
  const delayMs = repairDelayMs(config.policy);
  if (delayMs === undefined || isWidespreadOutage(config, down)) return;
  const replaceable = replaceableStores(context, down);
  if (replaceable.length === 0) return;
  addProblem({
    severity: 'advice',
    what: `self-repair may move the replicas of ${formatList(replaceable)} to other stores`,
    evidence: `it replaces a store that has been down for ${formatRoundedDuration(delayMs)}, and replicas do not move back`,
    next: 'if the downtime is planned, suspend self-repair',
    command: 'flotilla maintenance on',
  });
}

/**
 * Reports stores that are down and hold no replica, as self-repair leaves them. A drain would prefer them as
 * targets, because they have the fewest replicas.
 */
function emptyStores({ groups, addProblem }: FindingContext, down: readonly StoreId[]): void {
  const used = groupsByStore(groups);
  for (const storeId of down) {
    if (used.has(storeId)) continue;
    addProblem({
      severity: 'advice',
      what: `store ${storeId} is down and holds no replicas`,
      evidence: 'a drain of another store could still assign replicas to it',
      next: 'start it or, if it will not return, remove it from the config',
      command: shell`flotilla forget ${storeId}`,
    });
  }
}
