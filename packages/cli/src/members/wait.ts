import type { Db } from '@flotilla/client';
import type { Context } from '../command-spec.ts';
import { interrupted, untilSignal } from '../signals/until-signal.ts';
import { activeReplacements, type ReplicaProgress, type Watched } from './progress.ts';
import { watchPhases, watchReplicas } from './watch.ts';

/** Waits for the watched changes to complete. Throws if a signal ends the wait first. */
export async function waitForReplicas(
  { output }: Context,
  database: Db,
  ...watched: readonly Watched[]
): Promise<void> {
  const pollerOf = (changes: readonly Watched[]) => async (): Promise<readonly ReplicaProgress[]> => {
    const [config, status] = await Promise.all([database.admin.config(), database.admin.status()]);
    return changes.flatMap((change) => activeReplacements(config, status, change));
  };
  const isOver = await untilSignal(async (signal) => {
    if (!output.json) return watchReplicas({ signal, poll: pollerOf(watched) }, output);
    for (const change of watched)
      if (!(await watchPhases({ signal, poll: pollerOf([change]) }, output))) return false;
    return true;
  });
  if (!isOver)
    throw interrupted('the change continues in the background: run the command again to follow it');
}
