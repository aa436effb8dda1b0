import { replacedFailure } from '../core/connection/closure.ts';
import type { ClientCore, ClientOptions } from '../core/index.ts';
import { candidate, precedes, readFirstShard, start } from './candidate.ts';

const CHECK_MS = 3_000;

/**
 * Ends a client whose cluster serves no read while a later primary does. A lost site cannot report its closure. The other
 * sites are not contacted while the client's own works.
 */
export function endWhenReplaced(core: ClientCore, options: ClientOptions, otherIds: readonly string[]): void {
  const { timers } = core.ports;
  // The connections of a check are not events of the application's client.
  const { observe: _, ...ports } = core.ports;
  let isEnded = false;

  const isSuccessor = async (clusterId: string): Promise<boolean> => {
    const other = candidate(ports, options, clusterId);
    const ignoreClose = core.onClosed(() => other.close());
    await start(other);
    const failed = other.closure.first ?? (await readFirstShard(other));
    ignoreClose();
    other.close();
    return failed === undefined && !precedes(other, core);
  };
  const check = async (): Promise<void> => {
    const failed = await readFirstShard(core);
    // A demoted cluster that responds has told the application, and still serves its watches.
    if (failed !== undefined && failed.code !== 'cluster-closed') {
      for (const id of otherIds) {
        if (!isEnded && (await isSuccessor(id)))
          core.end(replacedFailure(`cluster ${core.clusterId} does not respond, and cluster ${id} is open`));
      }
    }
    if (!isEnded) timer = timers.set(CHECK_MS, () => void check());
  };

  let timer = timers.set(CHECK_MS, () => void check());
  core.onClosed(() => {
    isEnded = true;
    timers.clear(timer);
  });
}
