import { type RestoreSource, readBackupPrefix, type SavedRecord } from '@flotilla/client';
import type { Output } from '../../framework/output.ts';
import { LoggedProgress } from '../../framework/text/logged-progress.ts';
import type { SourceOptions } from './choose-source.ts';
import { openSource } from './open-source.ts';
import type { SourceSelection } from './source-flags.ts';

interface Selection extends Omit<SourceOptions, 'verifyKey'> {
  readonly prefixes: readonly Uint8Array[];
  readonly take: (records: readonly SavedRecord[]) => Promise<void>;
  readonly signal?: AbortSignal;
  /** Can reject the backup before its records are read. */
  readonly check?: (source: RestoreSource) => Promise<void>;
}

/** Reads prefixes of the backup that `sourceFlags` select, in one pass. The records are verified once the promise resolves. */
export async function readSource(
  output: Output,
  dest: string,
  options: SourceSelection,
  { prefixes, take, signal, check, ...choice }: Selection,
): Promise<RestoreSource> {
  const source = await openSource(output, dest, options, signal, { ...choice, deferChecks: true });
  await check?.(source);
  const progress = new LoggedProgress(output, 'reading');
  await readBackupPrefix(source, prefixes, take, {
    signal,
    onProgress: ({ records, totalRecords }) => progress.update(records, totalRecords, records),
  }).finally(() => progress.clear());
  return source;
}
