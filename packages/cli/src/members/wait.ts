import type { Db } from '@flotilla/client';
import type { Context } from '../command-spec.ts';
import { interrupted, untilSignal } from '../moves/until-signal.ts';
import { activeReplacements, type ReplicaProgress, type Watched } from './progress.ts';
import { watchReplicas } from './watch.ts';

/** Waits for the watched changes to complete. Throws if a signal ends the wait first. */
export async function waitForReplicas({ output }: Context, database: Db, watched: Watched): Promise<void> {
  const poll = async (): Promise<readonly ReplicaProgress[]> => {
    const [config, status] = await Promise.all([database.admin.config(), database.admin.status()]);
    return activeReplacements(config, status, watched);
  };
  const isOver = await untilSignal((signal) => watchReplicas({ signal, poll }, output));
  if (!isOver)
    throw interrupted('the change continues in the background: run the command again to follow it');
}
