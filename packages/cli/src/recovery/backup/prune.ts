import { plural } from '@flotilla/base';
import { BackupError, isBackupId } from '@flotilla/client';
import { ancestryName } from '@flotilla/client/internal/backups';
import {
  endOf,
  lastOf,
  type Model,
  nothingPruned,
  type PrunePlan,
  planPrune,
  planRemoval,
  readModel,
  takeoverBefore,
} from '@flotilla/client/internal/timelines';
import type { Context } from '../../framework/command-spec.ts';
import { CommandFailure } from '../../framework/failure.ts';
import type { Output } from '../../framework/output.ts';
import type { Destination } from '../destination/destination.ts';
import { openDestination } from '../destination/open-store.ts';
import { openInstant } from '../source/open-instant.ts';
import type { BackupOptions } from './flags.ts';
import { warn } from './warn.ts';

/** `backup prune`. */

function plannerOf(options: BackupOptions): (model: Model) => PrunePlan {
  const { keepFor: keepForMs, removeTimeline } = options;
  if (removeTimeline !== undefined) {
    if (options.keep !== undefined || keepForMs !== undefined)
      throw new CommandFailure(
        '--remove-timeline keeps no backup of that timeline: omit --keep and --keep-for',
      );
    return (model) => planRemoval(model, removeTimeline);
  }
  const keep = options.keep ?? Number(keepForMs !== undefined);
  if (keep < 1)
    throw new CommandFailure(
      'backup prune needs --keep with a number of 1 or more, like --keep 7, or a period, like --keep-for 7d',
    );
  return (model) => planPrune(model, { keep, keepForMs, now: Date.now() });
}

/** Reports the last backup of each timeline that may have writes which its cluster or its successor lacks. */
function warnOfForks(output: Output, { timelines, findings }: Model): void {
  for (const message of findings) warn(output, { event: 'succession-unknown', message });
  for (const [at, timeline] of timelines.entries()) {
    const { name, chains, replacement } = timeline;
    const { id, clusterId } = lastOf(chains).backup;
    const later = timelines.slice(at + 1).flatMap((each) => each.chains);
    const isForked = replacement === undefined && later.some(({ backup }) => backup.clusterId === clusterId);
    if (!isForked && takeoverBefore(timeline, endOf(chains)) === undefined) continue;
    const advice = isForked
      ? 'Check for a clone of the cluster or restored disks, and see flotilla backup list'
      : 'Another cluster has taken over. When you no longer need those writes, use --remove-timeline';
    const message = `backup ${id} is kept, because its timeline ${name} may have writes that later backups lack. ${advice}`;
    warn(output, { event: 'diverged', id, message });
  }
}

/** A manifest does not show that the files of its backup are still intact. */
async function verifySuccessor(store: Destination, id: string, output: Output): Promise<void> {
  try {
    await openInstant(output, store, id, {});
  } catch (error) {
    if (!(error instanceof BackupError) || error.reason === 'storage') throw error;
    throw nothingPruned(
      error.reason,
      `backup ${id} cannot be restored. Take a full backup first: ${error.message}`,
    );
  }
}

/** Deletes the last two files first, so that a partly removed backup looks like one that failed. */
export async function removeBackup(store: Destination, id: string): Promise<void> {
  await store.delete(`${id}/manifest.json`);
  await store.delete(ancestryName(id));
  await store.deleteDirectory(id);
}

export async function prune({ output }: Context, location: string, options: BackupOptions): Promise<void> {
  const planner = plannerOf(options);
  const { plan } = options;
  const store = await openDestination(output, location, options);
  const model = await readModel(store);
  const { removed, successors } = planner(model);
  if (options.removeTimeline === undefined) warnOfForks(output, model);
  if (!plan) for (const id of successors) await verifySuccessor(store, id, output);
  const verb = plan ? 'would remove' : 'removed';
  for (const id of removed) {
    if (!plan) await (isBackupId(id) ? removeBackup(store, id) : store.delete(id));
    if (!output.json) await output.line(`${verb} ${id}`);
    await output.flush();
  }
  const { length } = model.backups;
  const kept = model.backups.map(({ id }) => id).filter((id) => !removed.includes(id));
  await (output.json
    ? output.value({ plan, removed, kept })
    : output.line(`${verb} ${length - kept.length} of ${plural(length, 'backup')}`));
}
