import { type RestoreSource, readBackupPrefix, type SavedRecord } from '@flotilla/client';
import type { Output } from '../../framework/output.ts';
import { LoggedProgress } from '../../framework/text/logged-progress.ts';
import { openSource } from './open-source.ts';
import type { SourceSelection } from './source-flags.ts';

interface Selection {
  readonly prefix: Uint8Array;
  readonly take: (records: readonly SavedRecord[]) => Promise<void>;
  readonly signal?: AbortSignal;
  /** The ID of the cluster that will receive the records. */
  readonly liveId?: string;
  /** Can reject the backup before its records are read. */
  readonly check?: (source: RestoreSource) => Promise<void>;
}

/** Reads a prefix of the backup that `sourceFlags` select, in one pass. The records are verified once the promise resolves. */
export async function readSource(
  output: Output,
  dest: string,
  options: SourceSelection,
  { prefix, take, signal, liveId, check }: Selection,
): Promise<RestoreSource> {
  const source = await openSource(output, dest, options, signal, { deferChecks: true, liveId });
  await check?.(source);
  const progress = new LoggedProgress(output, 'reading');
  await readBackupPrefix(source, prefix, take, {
    signal,
    onProgress: ({ records, totalRecords }) => progress.update(records, totalRecords, records),
  }).finally(() => progress.clear());
  return source;
}
