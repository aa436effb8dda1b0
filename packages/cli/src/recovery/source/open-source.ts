import type { OpenBackupOptions, RestoreSource } from '@flotilla/client';
import type { Output } from '../../framework/output.ts';
import type { Destination } from '../destination/destination.ts';
import { readKeyFile } from '../destination/key-file.ts';
import { openDestination } from '../destination/open-store.ts';
import type { SourceOptions } from './choose-source.ts';
import type { SourceSelection } from './source-flags.ts';

export interface SourceLocation {
  readonly store: Destination;
  readonly verifyKey: Uint8Array | undefined;
}

/** A key file may be a pipe, so a command opens its destination only once. */
export async function openLocation(
  output: Output,
  dest: string,
  options: SourceSelection,
  signal?: AbortSignal,
): Promise<SourceLocation> {
  const verifyKey = readKeyFile('--verify-key', options.verifyKey);
  return { store: await openDestination(output, dest, options, signal), verifyKey };
}

/** Verifies the backup or the restore point that `sourceFlags` select, and returns its contents. */
export async function openSource(
  output: Output,
  dest: string | SourceLocation,
  options: SourceSelection,
  signal?: AbortSignal,
  { deferChecks, ...choice }: Pick<OpenBackupOptions, 'deferChecks'> & Omit<SourceOptions, 'verifyKey'> = {},
): Promise<RestoreSource> {
  // Loaded lazily, to keep the client out of other commands.
  const { chooseSource } = await import('./choose-source.ts');
  const { openChosen } = await import('./open-instant.ts');
  const { store, verifyKey } =
    typeof dest === 'string' ? await openLocation(output, dest, options, signal) : dest;
  const id = await chooseSource(output, store, options, { ...choice, verifyKey });
  return openChosen(output, store, id, { signal, verifyKey, deferChecks });
}
