import { chooseStore, plural, type StoreLocation, shell } from '@flotilla/base';
import { clusterFormat } from '@flotilla/wire';
import { type FindingContext, formatGroup } from './context.ts';
import { toleratedFailures } from './quorum.ts';

/** Finds settings that leave the cluster less protected than its operator may assume. */
export function findInReplication(context: FindingContext): void {
  underReplicatedController(context);
  maintenanceMode(context);
}

function underReplicatedController(context: FindingContext): void {
  const { config, addProblem } = context;
  const { controller } = config;
  const [most] = [...config.groups].sort((left, right) => toleratedFailures(right) - toleratedFailures(left));
  if (most === undefined || toleratedFailures(controller) >= toleratedFailures(most)) return;
  const count = 2 * toleratedFailures(most) + 1;
  const stores = controllerStores(context, count);
  const first = clusterFormat(config) < 2 ? 'run flotilla upgrade finalize, then ' : '';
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

/** Keeps the current members and adds running stores, up to `count`. */
function controllerStores({ config, reports }: FindingContext, count: number): string[] {
  const candidates = config.stores
    .filter(({ storeId, draining }) => !draining && reports.has(storeId))
    .map(({ storeId, zone }) => {
      const report = reports.get(storeId);
      return { storeId, zone, node: report?.vitals.node, replicas: report?.replicas.length ?? 0 };
    });
  const members: StoreLocation[] = candidates.filter(({ storeId }) =>
    config.controller.replicas.some((place) => place.storeId === storeId),
  );
  while (members.length < count) {
    const next = chooseStore(candidates, members);
    if (next === undefined) break;
    members.push(next);
  }
  return members.map(({ storeId }) => storeId).sort();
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
