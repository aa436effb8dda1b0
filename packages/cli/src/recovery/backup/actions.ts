import { formatBytes, formatDuration, plural } from '@flotilla/base';
import { kindOf } from '@flotilla/client/internal/timelines';
import type { Context } from '../../framework/command-spec.ts';
import { untilSignal } from '../../framework/signals/until-signal.ts';
import { readKeyFile } from '../destination/key-file.ts';
import { openDestination } from '../destination/open-store.ts';
import { chooseForVerification } from '../source/choose-source.ts';
import { openChosen } from '../source/open-instant.ts';
import { openLocation } from '../source/open-source.ts';
import { createBackup } from './create.ts';
import type { BackupOptions } from './flags.ts';
import { follow, unfollow } from './follow.ts';
import { history } from './history/history.ts';
import { list } from './list.ts';
import { prune } from './prune.ts';

/** The actions of `flotilla backup`. */

type Action = (context: Context, location: string, options: BackupOptions) => Promise<void>;

/** Long enough to survive an election or a store restart. */
const CREATE_TIMEOUT_MS = 30_000;

const create: Action = async (context, location, options) => {
  const { output, globals } = context;
  const signKey = readKeyFile('--sign-key', options.signKey);
  const stop = new AbortController();
  const { signal } = stop;
  const addsUnsigned = signKey === undefined;
  const store = await openDestination(output, location, { ...options, addsUnsigned }, signal);
  const database = await context.database(globals.timeoutGiven ? globals.timeoutMs : CREATE_TIMEOUT_MS);
  const startedAt = performance.now();
  const { incremental } = options;
  const backup = await untilSignal(
    () => createBackup({ database, store, output, signal, signKey }, incremental),
    stop,
  );
  const elapsedMs = performance.now() - startedAt;
  const size = `${plural(backup.records, 'record')}, ${formatBytes(backup.fileBytes)} written`;
  await (output.json
    ? output.value({ event: 'created', ...backup, seconds: elapsedMs / 1000 })
    : output.line(`created ${kindOf(backup)} backup ${backup.id}: ${size} in ${formatDuration(elapsedMs)}`));
};

const verify: Action = async ({ output }, location, options) => {
  const { store, verifyKey } = await openLocation(output, location, options);
  for (const id of await chooseForVerification(output, store, options, verifyKey)) {
    const startedAt = performance.now();
    const { shards, signature } = await openChosen(output, store, id, { verifyKey });
    const elapsedMs = performance.now() - startedAt;
    const records = shards.reduce((sum, shard) => sum + shard.records, 0);
    const what = signature === 'verified' ? `${id} and its signature` : id;
    await (output.json
      ? output.value({ event: 'verified', id, records, signature, seconds: elapsedMs / 1000 })
      : output.line(`verified backup ${what}: ${plural(records, 'record')} in ${formatDuration(elapsedMs)}`));
  }
};

export const backupActions: Readonly<
  Record<'create' | 'list' | 'history' | 'verify' | 'prune' | 'follow' | 'unfollow', Action>
> = {
  create,
  list,
  history,
  verify,
  prune,
  follow,
  unfollow,
};
