import { formatDuration } from '@flotilla/base';
import {
  avoidableLoss,
  type PromoteOptions,
  planPromotion,
  promoteStandby,
} from '@flotilla/client/internal/standby';
import { timeText } from '@flotilla/client/internal/timelines';
import { eventText, fencedText, planLines, waitText, warningText } from '../succession/text.ts';
import type { StandbyCommandOptions } from './flags.ts';
import { noteObstacles } from './obstacles.ts';
import type { Session } from './session.ts';

export async function promote(
  { output, admin, clusterId, call }: Session,
  options: StandbyCommandOptions,
): Promise<void> {
  const { id, acceptLoss, revisionFloor, takeOver, force } = options;
  const onWarning = (message: string): void => output.note(warningText(message, output.json));
  const request: PromoteOptions = {
    ...call,
    id,
    acceptLoss,
    revisionFloor,
    takeOver,
    force,
    keepUsers: options.keepUsers,
    async onPlan(plan) {
      if (output.json) await output.value({ event: 'planned', ...plan });
      else for (const line of planLines(plan, Date.now())) await output.line(line);
      await output.flush();
    },
    onWarning,
    onWait: (ms) => output.note(waitText(ms, output.json)),
    onEvent: (event) => output.note(output.json ? JSON.stringify(event) : eventText(event)),
  };
  if (options.plan) {
    const refusal = avoidableLoss(await planPromotion(admin, request));
    if (refusal !== undefined && id === undefined)
      onWarning(`a promotion would be refused, because ${refusal.message}`);
    return noteObstacles({ output, admin, call });
  }
  const startedAt = performance.now();
  const result = await promoteStandby(admin, request);
  const elapsedMs = performance.now() - startedAt;
  if (output.json)
    return output.value({ event: 'promoted', clusterId, ...result, seconds: elapsedMs / 1000 });
  const { point, changed, formerClusterId, isLossless } = result;
  if (changed) {
    await output.line(
      `promoted at restore point ${point.id} (${timeText(point.time)}) in ${formatDuration(elapsedMs)}`,
    );
    await output.line(
      `Applications and gateways that list both sites connect to this cluster. Restart the others with its endpoints, and its ID ${clusterId}.`,
    );
    await output.line(
      'Watch cursors of the former primary are not valid here. While it is demoted, it still delivers their remaining events.',
    );
    await output.line(
      'This cluster has no backup yet: unless this is a drill, check that its archiver runs.',
    );
  }
  if (formerClusterId !== undefined) await output.line(fencedText(formerClusterId));
  else if (changed && !isLossless)
    onWarning(
      'the former primary is not fenced, and serves clients whenever it runs. Unless this is a drill, run `flotilla standby take-over` with the same destination on this cluster',
    );
}
