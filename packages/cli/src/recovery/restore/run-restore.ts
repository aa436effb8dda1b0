import { formatBytes, formatDuration, plural } from '@flotilla/base';
import type { Db, RestoreOptions, RestoreProgress, RestoreResult } from '@flotilla/client';
import type { Output } from '../../framework/output.ts';
import { LoggedProgress } from '../../framework/text/logged-progress.ts';

/** Long enough to survive an election or a store restart. */
export const RESTORE_TIMEOUT_MS = 60_000;

function resultText({ id, changed, resumed, records, bytes }: RestoreResult, elapsedMs: number): string {
  if (!changed) return `the cluster already holds backup ${id}; nothing changed`;
  const what = `${plural(records, 'record')} (${formatBytes(bytes)}) in ${formatDuration(elapsedMs)}`;
  return `restored backup ${id}: ${what}${resumed ? ', resuming an earlier run' : ''}`;
}

/** Restores a verified backup, and prints the progress and the result. */
export async function runRestore(database: Db, output: Output, options: RestoreOptions): Promise<void> {
  const progress = new LoggedProgress(output, 'restoring');
  const splitting = new LoggedProgress(output, 'splitting', 'shards');
  const onProgress = ({ bytes, totalBytes, records, splits }: RestoreProgress): void => {
    if (splits === undefined) progress.update(bytes, totalBytes, records);
    else splitting.update(splits.done, splits.total, splits.done);
  };
  const result = await database.admin.restore({ ...options, onProgress }).finally(() => progress.clear());
  const { elapsedMs } = progress;
  if (output.json) await output.value({ event: 'restored', ...result, seconds: elapsedMs / 1000 });
  else await output.line(resultText(result, elapsedMs));
  if (result.authConflicts !== undefined && !output.json)
    output.note(
      `warning: this cluster keeps its own ${result.authConflicts.join(', ')}, which the backup defines differently: check \`flotilla user list\` and \`flotilla role list\``,
    );
}
