import { formatDuration } from '@flotilla/base';
import { planPromotion, promoteStandby } from '@flotilla/client/internal/standby';
import { timeText } from '@flotilla/client/internal/timelines';
import type { StandbyCommandOptions } from './flags.ts';
import type { Session } from './session.ts';
import { eventText, planLines, warningText } from './text.ts';

export async function promote(
  { output, admin, clusterId, call }: Session,
  options: StandbyCommandOptions,
): Promise<void> {
  const { id, acceptLoss, revisionFloor } = options;
  const request = { ...call, id, acceptLoss, revisionFloor };
  const startedAt = performance.now();
  const plan = await planPromotion(admin, request);
  if (output.json) await output.value({ event: 'planned', ...plan });
  else for (const line of planLines(plan, Date.now())) await output.line(line);
  await output.flush();
  if (options.plan) return;
  const result = await promoteStandby(admin, {
    ...request,
    // The promotion may lose less than was announced, but never more.
    notBefore: plan.point.time,
    onWarning: (message) => output.note(warningText(message, output.json)),
    onEvent: (event) => output.note(output.json ? JSON.stringify(event) : eventText(event)),
  });
  const elapsedMs = performance.now() - startedAt;
  if (output.json)
    return output.value({ event: 'promoted', clusterId, ...result, seconds: elapsedMs / 1000 });
  if (!result.changed) return;
  const { point } = result;
  await output.line(
    `promoted at restore point ${point.id} (${timeText(point.time)}) in ${formatDuration(elapsedMs)}`,
  );
  await output.line(
    `Restart the applications and gateways with the endpoints of this cluster, and its ID ${clusterId}.`,
  );
  await output.line('This cluster has no backup yet: start an archiver with a new destination.');
}
