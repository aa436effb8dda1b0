import { PassThrough } from 'node:stream';
import { encryptedBackupStore } from '@flotilla/client';
import { planPrune, readModel } from '@flotilla/client/internal/timelines';
import type { Options } from '../../../packages/cli/src/framework/flags.ts';
import { Output } from '../../../packages/cli/src/framework/output.ts';
import { removeBackup } from '../../../packages/cli/src/recovery/backup/prune.ts';
import type { Destination } from '../../../packages/cli/src/recovery/destination/destination.ts';
import {
  chooseForVerification,
  chooseSource,
  type SourceOptions,
} from '../../../packages/cli/src/recovery/source/choose-source.ts';
import { memoryStore } from './memory-backup-store.ts';

export function memoryDestination(files: Map<string, Uint8Array>, keys?: readonly Uint8Array[]): Destination {
  const store = memoryStore(files);
  return {
    ...(keys === undefined ? store : encryptedBackupStore(store, keys)),
    location: 'memory',
    files: async (directory) => (await store.files(directory)).map((file) => ({ ...file, modifiedAt: 0 })),
  };
}

function outputTo(stderr: PassThrough): Output {
  return new Output({ json: false, stdout: new PassThrough(), stderr });
}

/** Returns the source that the commands would read, and what they would print about it. */
export async function choose(
  store: Destination,
  options: Options,
  source?: SourceOptions,
): Promise<{ id: string; notes: string }> {
  const stderr = new PassThrough({ encoding: 'utf8' });
  const id = await chooseSource(outputTo(stderr), store, options, source);
  return { id, notes: String(stderr.read()) };
}

/** Returns the IDs that `backup verify` would read. */
export function verified(store: Destination, options: Options): Promise<string[]> {
  return chooseForVerification(outputTo(new PassThrough()), store, options, undefined);
}

/** Removes what `backup prune --keep 1` plans to, and returns the IDs. */
export async function prune(store: Destination, keepForMs?: number): Promise<readonly string[]> {
  const { removed } = planPrune(await readModel(store), { keep: 1, keepForMs, now: Date.now() });
  for (const id of removed) await removeBackup(store, id);
  return removed;
}
