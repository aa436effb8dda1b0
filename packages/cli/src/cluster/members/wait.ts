import type { Db } from '@flotilla/client';
import type { Context } from '../../framework/command-spec.ts';
import { interrupted, untilSignal } from '../../framework/signals/until-signal.ts';
import { activeReplacements, type ReplicaProgress, type Watched } from './progress.ts';
import type { Relocation } from './relocations.ts';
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

/** Moves one group at a time, because the copies share the links between regions. Shows their combined progress. */
export async function relocate(
  { output }: Context,
  { admin }: Db,
  relocations: readonly Relocation[],
): Promise<void> {
  const queue = relocations.flatMap(({ gid, to }) => (to === undefined ? [] : { gid, to, isStarted: false }));
  const poll = async (): Promise<readonly ReplicaProgress[]> => {
    const [first, ...waiting] = queue;
    if (first === undefined) return [];
    if (!first.isStarted) await admin.setReplicas(first.gid, first.to);
    first.isStarted = true;
    const [config, status] = await Promise.all([admin.config(), admin.status()]);
    const open = activeReplacements(config, status, { gid: first.gid });
    if (open.length === 0) {
      queue.shift();
      return poll();
    }
    const queued = waiting.map(
      ({ gid }): ReplicaProgress => ({ gid, from: '', to: '', phase: 'queued', lag: undefined }),
    );
    return output.json ? open : [...open, ...queued];
  };
  const watch = output.json ? watchPhases : watchReplicas;
  if (!(await untilSignal((signal) => watch({ signal, poll }, output))))
    throw interrupted(
      'the current group continues in the background: run the command again to move the others',
    );
}
