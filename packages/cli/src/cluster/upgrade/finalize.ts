import { InvariantError } from '@flotilla/base';
import type { Admin, UpgradeStatus } from '@flotilla/client';
import { CommandFailure, ExitCode } from '../../framework/failure.ts';
import { polls } from '../../framework/poll.ts';
import { upgradeHeadline } from './text.ts';

const POLL_MS = 200;
/** The wait ends when no group has switched for this long. */
const STALL_MS = 30_000;

/** Finalizes the upgrade and waits until every group has switched. It is safe to interrupt and to repeat. */
export async function finalizeUpgrade(
  admin: Pick<Admin, 'finalizeUpgrade' | 'upgradeStatus'>,
  onProgress: (text: string) => void,
): Promise<UpgradeStatus> {
  onProgress('Checking the stores and raising their storage format');
  await admin.finalizeUpgrade();
  let fewestPending = Number.POSITIVE_INFINITY;
  let deadlineMs = performance.now() + STALL_MS;
  for await (const { value: status } of polls({ poll: () => admin.upgradeStatus() }, POLL_MS)) {
    if (status.state === 'finalized') return status;
    // A store of an older version accepts the request if the cluster can have that store's newest format.
    if (status.state === 'blocked' && status.stores.some(({ state }) => state === 'outdated')) {
      const message = `cannot finalize the upgrade: ${status.blockers.join('; ')}`;
      throw new CommandFailure(message, ExitCode.refused, 'FLOTILLA_REFUSED');
    }
    // Any other state comes from a store that has not received the new config yet.
    if (status.state === 'finalizing' && status.pendingGroups.length < fewestPending) {
      fewestPending = status.pendingGroups.length;
      deadlineMs = performance.now() + STALL_MS;
      onProgress(upgradeHeadline(status));
    }
    if (performance.now() >= deadlineMs) throw stalled(status);
  }
  throw new InvariantError('polling without a signal does not end');
}

function stalled(status: UpgradeStatus): CommandFailure {
  const message =
    `no group has switched for ${STALL_MS / 1000} s. ${upgradeHeadline(status)}. ` +
    'A group switches by itself once it has a leader: see flotilla status';
  return new CommandFailure(message, ExitCode.unavailable, 'FLOTILLA_DEADLINE', {
    retry: 'backoff',
    outcome: 'unknown',
  });
}
