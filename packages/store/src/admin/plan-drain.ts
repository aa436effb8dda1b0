import { IncomingData, type StoreId } from '@flotilla/base';
import { type ControllerGroup, type DrainCommand, replacementsAhead } from '@flotilla/controller';
import { type AdminReply, type ClusterConfig, clusterFormat, PLAN_MOVES_MAX, supports } from '@flotilla/wire';
import type { FeatureContext } from '../node/context.ts';
import { formatGroup } from './findings/context.ts';
import { groupBytes, type StoreStates } from './replicas-check.ts';
import { success } from './replies.ts';

type Reports = StoreStates['reports'];

export function serveDrainPlans(
  { admin }: FeatureContext,
  survey: (done: (reports: Reports) => void) => void,
): void {
  admin.serveAtLeader(
    'planDrain',
    () => 0,
    ({ params, reply }, { machine }) =>
      survey((reports) => reply(planDrain(machine as ControllerGroup, reports, params.stores))),
  );
}

/** Adds what apply cannot see: the stores that are down, lack room for one of the groups, or are drained next. */
export function drainCommand(
  config: ClusterConfig,
  reports: Reports,
  store: StoreId,
  together: readonly StoreId[] = [],
): DrainCommand {
  if (!supports(clusterFormat(config), 'storeChoice')) return { kind: 'drain', store };
  const held = config.groups.filter(({ replicas }) => replicas.some(({ storeId }) => storeId === store));
  const bytes = Math.max(0, ...held.map((group) => groupBytes(group, reports)));
  const unavailable = config.stores.flatMap(({ storeId, draining }) => {
    const vitals = reports.get(storeId)?.vitals;
    const isNext = !draining && storeId !== store && together.includes(storeId);
    return vitals && new IncomingData().hasRoom({ ...vitals, storeId }, bytes) && !isNext ? [] : storeId;
  });
  return { kind: 'drain', store, unavailable };
}

/** Previews each drain on the result of the one before. Separate previews would move replicas between these stores. */
function planDrain(controller: ControllerGroup, reports: Reports, stores: readonly string[]): AdminReply {
  let { config } = controller;
  for (const store of stores) {
    const { answer, after } = controller.preview(drainCommand(config, reports, store, stores), config);
    if (!answer.ok) return answer;
    config = after;
  }
  const replicas = replacementsAhead(config)
    .filter(({ from }) => stores.includes(from))
    .slice(0, PLAN_MOVES_MAX)
    .map(({ gid, from, to }) => ({ gid, from, to }));
  const lines = replicas.map(({ gid, from, to }) => `${formatGroup(gid)} goes from ${from} to ${to}`);
  const message = lines.join('\n') || 'no voter would move';
  return success({
    configNumber: controller.config.number,
    changed: config !== controller.config,
    message,
    replicas,
  });
}
