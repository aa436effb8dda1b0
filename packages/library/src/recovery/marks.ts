import type { LogSink } from '@flotilla/ports';
import { type DataDirectory, DataDirectoryError } from '@flotilla/server/internal/library-files';
import { FENCED } from '../core/errors.ts';

/**
 * A directory that must not serve has a mark before the cluster ID in its identity file. Version 0.5.0 would ignore a
 * separate file, but refuses such an ID.
 */
export type Mark = 'recovering' | 'restoring' | 'fenced';

const REFUSALS: Readonly<Record<Mark, string>> = {
  recovering: 'its recovery was interrupted. Call recoverRaft again, without from',
  restoring: 'the restore of a backup was interrupted. Call restoreRaft again',
  fenced: `it is fenced, because ${FENCED}`,
};

export function withMark(mark: Mark, clusterId: string): string {
  return `${mark}:${clusterId}`;
}

export function parseMark(storedId: string): { readonly mark: Mark | undefined; readonly clusterId: string } {
  const [clusterId = '', mark] = storedId.split(':').reverse();
  return { mark: mark as Mark | undefined, clusterId };
}

/** If the mark cannot be stored, the node is fenced again at its next connection. */
export async function markFenced(directory: DataDirectory, log: LogSink): Promise<void> {
  const { clusterId } = parseMark(directory.identity?.clusterId ?? '');
  await directory
    .changeCluster(withMark('fenced', clusterId))
    .catch((error) => log.log('warn', 'fence-not-stored', { error }));
}

export function checkNotMarked(directory: string, storedId: string): void {
  const { mark } = parseMark(storedId);
  if (mark === undefined) return;
  const problem = mark === 'fenced' ? mark : 'recovering';
  throw new DataDirectoryError(problem, `${directory} cannot be used: ${REFUSALS[mark]}`, { directory });
}
