import { type ControllerGroup, replacementsAhead } from '@flotilla/controller';
import { type AdminReply, PLAN_MOVES_MAX } from '@flotilla/wire';
import type { FeatureContext } from '../node/context.ts';
import { drainCommand } from './drain-command.ts';
import { formatGroup } from './findings/context.ts';
import type { StoreStates } from './replicas-check.ts';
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
