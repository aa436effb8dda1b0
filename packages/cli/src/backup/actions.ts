import { formatBytes, formatCount, formatDuration, plural } from '@flotilla/base';
import type { BackupInfo } from '@flotilla/client';
import type { Context, Options } from '../command-spec.ts';
import { numberOf } from '../commands/arguments.ts';
import { CommandFailure } from '../failure.ts';
import { history } from '../history/history.ts';
import { untilSignal } from '../moves/until-signal.ts';
import { openSource } from '../restore/open-source.ts';
import { type Column, tableLines } from '../text/table.ts';
import { type Listed, listBackups } from './catalog.ts';
import { createBackup } from './create.ts';
import { durationOption, follow, unfollow } from './follow.ts';
import { readKeyFile } from './key-file.ts';
import { printPeriods } from './list-periods.ts';
import { openDestination } from './open-store.ts';
import { listInstants } from './periods.ts';
import { readPrunePlan, removeBackup, verifySuccessor } from './prune.ts';

/** The actions of `flotilla backup`. */

type Action = (context: Context, location: string, options: Options) => Promise<void>;

/** Long enough to survive an election or a store restart. */
const CREATE_TIMEOUT_MS = 30_000;

function kindOf({ base }: Pick<BackupInfo, 'base'>): string {
  return base === undefined ? 'full' : 'incremental';
}

const create: Action = async (context, location, options) => {
  const { output, globals } = context;
  const signKey = readKeyFile('--sign-key', options.signKey);
  const stop = new AbortController();
  const { signal } = stop;
  const store = await openDestination(output, location, options, signal);
  const database = await context.database(globals.timeoutGiven ? globals.timeoutMs : CREATE_TIMEOUT_MS);
  const startedAt = performance.now();
  const incremental = options.incremental === true;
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

const columns: readonly Column[] = [
  { title: 'ID' },
  { title: 'STATE' },
  { title: 'KIND' },
  { title: 'RECORDS', align: 'right' },
  { title: 'SIZE', align: 'right' },
  { title: 'SHARDS', align: 'right' },
  { title: 'CLUSTER' },
];

function rowOf(backup: Listed): string[] {
  const { id, state } = backup;
  if (state === 'unreadable') return [id, state];
  const size = formatBytes(backup.fileBytes);
  if (state === 'incomplete') return [id, state, kindOf(backup), '', size];
  const { records, shardCount, clusterId } = backup;
  return [id, state, kindOf(backup), formatCount(records), size, String(shardCount), clusterId];
}

const list: Action = async ({ output }, location, options) => {
  const store = await openDestination(output, location, options);
  const backups = await listBackups(store);
  const instants = await listInstants(store, backups);
  if (output.json) {
    for (const backup of backups) await output.value(backup);
    return printPeriods(output, instants);
  }
  if (backups.length === 0) output.note(`there are no backups in ${store.location}`);
  else for (const line of tableLines(columns, backups.map(rowOf))) await output.line(line);
  await printPeriods(output, instants);
  for (const backup of backups) if (backup.state === 'unreadable') output.note(`warning: ${backup.problem}`);
};

const verify: Action = async ({ output }, location, options) => {
  const startedAt = performance.now();
  const { backupId: id, shards, signature } = await openSource(output, location, options);
  const elapsedMs = performance.now() - startedAt;
  const records = shards.reduce((sum, shard) => sum + shard.records, 0);
  const what = signature === 'verified' ? `${id} and its signature` : id;
  await (output.json
    ? output.value({ event: 'verified', id, records, signature, seconds: elapsedMs / 1000 })
    : output.line(`verified backup ${what}: ${plural(records, 'record')} in ${formatDuration(elapsedMs)}`));
};

const prune: Action = async ({ output }, location, options) => {
  const keepForMs = durationOption(options, 'keepFor');
  const keep =
    options.keep === undefined
      ? Number(keepForMs !== undefined)
      : numberOf(String(options.keep), 'a number of backups');
  if (keep < 1)
    throw new CommandFailure(
      'backup prune needs --keep with a number of 1 or more, like --keep 7, or a period, like --keep-for 7d',
    );
  const plan = options.plan === true;
  const store = await openDestination(output, location, options);
  const backups = await listBackups(store);
  const planned = await readPrunePlan(store, backups, keep, keepForMs);
  for (const id of planned.diverged) {
    const message =
      `backup ${id} is kept, because it has writes that later backups lack. ` +
      'Check for a clone of the cluster, restored disks or a wrong clock';
    output.note(output.json ? JSON.stringify({ event: 'diverged', id, message }) : `warning: ${message}`);
  }
  if (!plan) for (const id of planned.successors) await verifySuccessor(store, id, output);
  const removed = planned.removed.map(({ id }) => id);
  const verb = plan ? 'would remove' : 'removed';
  for (const id of removed) {
    if (!plan) await removeBackup(store, id);
    if (!output.json) await output.line(`${verb} ${id}`);
    await output.flush();
  }
  const kept = backups.map(({ id }) => id).filter((id) => !removed.includes(id));
  await (output.json
    ? output.value({ plan, removed, kept })
    : output.line(`${verb} ${removed.length} of ${plural(backups.length, 'backup')}`));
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
