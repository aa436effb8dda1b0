import {
  formatList,
  formatRoundedDuration,
  planPlacement,
  plural,
  type StoreId,
  shell,
} from '@flotilla/base';
import { intendedStores, policyOf, repairDelayMs } from '@flotilla/controller';
import { clusterFormat, incomingReplica, supports } from '@flotilla/wire';
import { groupsByStore, linksToSilentStores } from './by-store.ts';
import { type FindingContext, formatGroup } from './context.ts';
import { locatedStores } from './located-stores.ts';
import { toleratedFailures } from './quorum.ts';

/** Finds problems with the number of replicas, and explains what self-repair does about stores that are down. */
export function findInReplication(context: FindingContext): void {
  underReplicatedController(context);
  waitingRemovals(context);
  maintenanceMode(context);
  const down = downStores(context);
  if (down.length === 0) return;
  pendingRepair(context, down);
  emptyStores(context, down);
}

function underReplicatedController(context: FindingContext): void {
  const { config, addProblem } = context;
  const { controller } = config;
  const [most] = [...config.groups].sort((left, right) => toleratedFailures(right) - toleratedFailures(left));
  if (most === undefined || toleratedFailures(controller) >= toleratedFailures(most)) return;
  const count = 2 * toleratedFailures(most) + 1;
  const stores = controllerStores(context, count);
  const first = supports(clusterFormat(config), 'replicaTargets')
    ? ''
    : 'run flotilla upgrade finalize, then ';
  addProblem({
    severity: toleratedFailures(controller) === 0 ? 'warning' : 'advice',
    what: 'the controller group is less replicated than the data',
    evidence:
      `it has ${plural(controller.replicas.length, 'replica')} and ${formatGroup(most.gid)} has ${most.replicas.length}; ` +
      'without the controller, the cluster can be neither changed nor repaired',
    next: `${first}give it ${count} replicas`,
    command: stores.length < count ? '' : shell`flotilla replicas 0 --stores ${stores.join(',')}`,
  });
}

/** Keeps the current members and adds running stores. Returns none if there are too few. */
function controllerStores(context: FindingContext, count: number): string[] {
  const { config } = context;
  const candidates = locatedStores(context).filter(({ isUsable }) => isUsable);
  const members = candidates.filter(({ storeId }) =>
    config.controller.replicas.some((place) => place.storeId === storeId),
  );
  const planned = planPlacement(policyOf(config, 0), members, candidates, count) ?? [];
  return planned.map(({ storeId }) => storeId).sort();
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

/**
 * Reports a self-repair that is about to start. Replicas do not move back, so the operator should learn of a repair
 * before it starts.
 */
function pendingRepair(context: FindingContext, down: readonly StoreId[]): void {
  const { config, reports, addProblem } = context;
  const delayMs = repairDelayMs(config.policy);
  if (delayMs === undefined) return;
  const running = config.stores.filter(({ storeId, draining }) => !draining && reports.has(storeId));
  const withSpare = new Set(
    [config.controller, ...config.groups].flatMap((group) => {
      const intended = intendedStores(config, group);
      return running.some(({ storeId }) => !intended.includes(storeId)) ? intended : [];
    }),
  );
  const replaceable = down.filter((storeId) => withSpare.has(storeId));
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
