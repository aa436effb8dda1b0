import { formatDuration, shell } from '@flotilla/base';
import {
  decidePromotion,
  type PromoteOptions,
  type PromotionPlan,
  planPromotion,
  promoteStandby,
} from '@flotilla/client/internal/standby';
import { timeText } from '@flotilla/client/internal/timelines';
import { decisionText, eventText, fencedText, planLines, waitText, warningText } from '../succession/text.ts';
import type { StandbyCommandOptions } from './flags.ts';
import { type NextStep, nextStep } from './next-step.ts';
import { noteObstacles } from './obstacles.ts';
import type { Session } from './session.ts';

function drillLines(clusterId: string): string[] {
  return [
    'This is a drill, because the promotion may have lost writes and has no --take-over. This cluster is not the primary.',
    `Applications and gateways that list both sites ignore this cluster. To test one here, give it only this cluster's endpoints and its ID ${clusterId}.`,
    'This cluster no longer follows, and its archiver makes no backups. If the primary is lost, `flotilla standby take-over` makes it the primary.',
    `To end the drill, close it:\n  ${shell`flotilla standby demote --force --cluster-id ${clusterId}`}`,
  ];
}

export async function promote(
  { output, admin, clusterId, location, call }: Session,
  options: StandbyCommandOptions,
): Promise<void> {
  const { id, acceptLoss, revisionFloor, takeOver, force } = options;
  const request: PromoteOptions = {
    ...call,
    id,
    acceptLoss,
    revisionFloor,
    takeOver,
    force,
    keepUsers: options.keepUsers,
    onPlan: print,
    onWarning: (message) => output.note(warningText(message, output.json)),
    onWait: (ms) => output.note(waitText(ms, output.json)),
    onEvent: (event) => output.note(output.json ? JSON.stringify(event) : eventText(event)),
  };
  async function print(plan: PromotionPlan, next?: NextStep): Promise<void> {
    const decision = decidePromotion(plan, request);
    if (output.json) await output.value({ event: 'planned', ...plan, decision, next });
    else for (const line of planLines(plan, Date.now())) await output.line(line);
    if (!output.json && options.plan) await output.line(decisionText(decision));
    await output.flush();
  }
  if (options.plan) {
    const plan = await planPromotion(admin, request);
    const next = nextStep(plan, { location, clusterId, options });
    await print(plan, next);
    await noteObstacles({ output, admin, call });
    if (output.json) return;
    return output.line(`next: ${next.advice}${next.command === undefined ? '' : `:\n  ${next.command}`}`);
  }
  const startedAt = performance.now();
  const result = await promoteStandby(admin, request);
  const elapsedMs = performance.now() - startedAt;
  if (output.json)
    return output.value({ event: 'promoted', clusterId, ...result, seconds: elapsedMs / 1000 });
  const { point, changed, formerClusterId, isDrill } = result;
  if (changed)
    await output.line(
      `promoted at restore point ${point.id} (${timeText(point.time)}) in ${formatDuration(elapsedMs)}`,
    );
  if (isDrill) return output.line(drillLines(clusterId).join('\n'));
  if (changed) {
    const when = formerClusterId === undefined ? '' : ' once the former primary is stopped or demoted';
    await output.line(
      `Applications and gateways that list both sites connect to this cluster${when}. Restart the others with its endpoints, and its ID ${clusterId}.`,
    );
    await output.line(
      'Watch cursors of the former primary are not valid here. While it is demoted, it still delivers their remaining events.',
    );
    await output.line('This cluster has no backup yet: check that its archiver runs.');
  }
  if (formerClusterId !== undefined) await output.line(fencedText(formerClusterId));
}
