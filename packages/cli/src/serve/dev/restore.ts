import { formatList } from '@flotilla/base';
import type { Db, RestoreSource } from '@flotilla/client';
import { CommandFailure, ExitCode, failureOf } from '../../framework/failure.ts';
import type { Output } from '../../framework/output.ts';
import { RESTORE_TIMEOUT_MS, runRestore } from '../../recovery/restore/run-restore.ts';

/** `dev --restore`. */

export interface Shape {
  readonly groups: number;
  readonly shards: number;
  readonly layout?: 'hash' | 'range';
}

/** Returns the shape of a new cluster for the backup. */
export function shapeFor(
  { shardCount, origins }: RestoreSource,
  defaults: Shape,
  given: Partial<Shape>,
): Shape {
  const layout = origins === undefined ? 'hash' : 'range';
  if ((given.layout ?? layout) !== layout)
    throw new CommandFailure(
      `--layout must be ${layout}, as in the backup: omit it, or copy the records with dump --from-backup and load`,
    );
  // The restore creates the ranges.
  if (layout === 'range') return { ...defaults, shards: 1, layout };
  if (given.shards !== undefined && given.shards !== shardCount) {
    throw new CommandFailure(`--shards must be ${shardCount}, as in the backup: omit it`);
  }
  return { groups: Math.min(defaults.groups, shardCount), shards: shardCount };
}

/** A local cluster has no regions, so this is known before it starts. */
export function refusePlacedKeys({ prefixPlacements = [] }: RestoreSource): void {
  if (prefixPlacements.length === 0) return;
  const prefixes = formatList(prefixPlacements.map(({ prefix }) => JSON.stringify(prefix)));
  throw new CommandFailure(
    `the backup has placement rules for ${prefixes}, and a local cluster has no regions: add --skip-placement if this machine may hold these keys`,
    ExitCode.refused,
    'FLOTILLA_REFUSED',
  );
}

/** Restores a backup into a local cluster. The same command line also starts a cluster whose restore has finished. */
export async function restoreIntoDev(
  database: Db,
  output: Output,
  from: RestoreSource,
  signal: AbortSignal,
): Promise<void> {
  if (from.auth !== undefined)
    output.note("warning: a local cluster is restored without the backup's users and roles");
  try {
    await runRestore(database, output, {
      from,
      signal,
      skipAuth: true,
      skipPlacement: true,
      timeout: RESTORE_TIMEOUT_MS,
    });
  } catch (error) {
    const { code, message } = failureOf(error).report;
    if (code !== 'FLOTILLA_REFUSED') throw error;
    const advice = 'For a new cluster, add --ephemeral or choose an empty directory with --dir';
    if ((error as { reason: string }).reason !== 'already-restored')
      throw new CommandFailure(
        `${message}. ${advice}. To start this one as it is, omit --restore`,
        ExitCode.refused,
        code,
      );
    output.note(
      `warning: continuing with the data as changed since the restore of ${from.backupId}. ${advice}`,
    );
  }
}
