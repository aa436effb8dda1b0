import { FlotillaError } from '@flotilla/base';
import {
  type ClusterConfig,
  CONFIG_SUMMARIES_MAX,
  type ConfigSummary,
  RestorePhase,
  RestoreStep,
  recoveryCount,
} from '@flotilla/wire';
import { RECOVERY_AUTHOR, RECOVERY_CAUSE } from '@flotilla/wire/internal/redundancy';
import { shardMapOf } from '@flotilla/wire/internal/shard-map';
import { adminCall, fetchConfig } from '../../calls/admin-call.ts';
import type { ClientCore } from '../../core/index.ts';
import type { CallOptions } from '../../promise-operations.ts';
import { isBackupId } from './names.ts';
import type { Ancestor, Ancestry } from './ports.ts';
import { RestoreSteps } from './restore-steps.ts';

/**
 * Reads a cluster's ancestry from its history of configs, which names every backup (docs/internals/backups.md#timelines). Disks that return to an
 * earlier copy lose these entries together with the writes.
 */

const ANCESTORS_MAX = 1_000;
const CONFIGS_MAX = 50_000;
const INSPECT_MS = 5_000;
/** The cause of a config that `recordBackup` made. Replicas store the text, so it cannot change in a released format. */
const RECORDED = /^backup (\S+) completed$/;
/** Recorded in place of a backup's ID, with the time of the last acknowledged point. */
const POINTS_END = /^points-until-(\d{1,15})$/;
/** A standby has none of the data that the cluster had before, so the ancestry ends at such a config. */
const STANDBY = 'set the role of the cluster to standby';
const PRIMARY = 'set the role of the cluster to primary';

interface History {
  readonly config: ClusterConfig;
  /** Newest first. */
  readonly summaries: readonly ConfigSummary[];
  /** The time of the last config that made the cluster a standby. The summaries follow it. */
  readonly standbyAt?: number;
}

async function readHistory(core: ClientCore, options: CallOptions): Promise<History> {
  const config = await fetchConfig(core, options);
  const summaries: ConfigSummary[] = [];
  const first = Math.max(1, config.number - CONFIGS_MAX + 1);
  for (let [last, backups] = [config.number, 0]; last >= first && backups < ANCESTORS_MAX;) {
    const from = Math.max(first, last - CONFIG_SUMMARIES_MAX + 1);
    const { configs } = await adminCall(core, 'configs', { from, limit: last - from + 1 }, options);
    for (const summary of configs.toReversed()) {
      if (summary.cause === STANDBY) return { config, summaries, standbyAt: summary.atMs };
      summaries.push(summary);
    }
    backups += configs.filter(({ cause }) => RECORDED.test(cause)).length;
    last = from - 1;
  }
  return { config, summaries };
}

function ancestryOf({ summaries, standbyAt }: History, archivedAt: number): Ancestry {
  const ancestors = new Map<string, Ancestor>();
  let end: number | undefined;
  for (const { cause, atMs } of summaries) {
    const id = RECORDED.exec(cause)?.[1] ?? '';
    const time = POINTS_END.exec(id)?.[1];
    if (time !== undefined) end = Number(time);
    if (!isBackupId(id)) continue;
    // The points that were taken while a backup ran precede its entry. The oldest entry of an ID counts.
    ancestors.set(id, { id, pointsUntil: Math.max(end ?? archivedAt, atMs), isClosed: end !== undefined });
  }
  const oldest = summaries.at(-1);
  const isComplete = standbyAt !== undefined || oldest?.number === 1;
  return { ancestors: [...ancestors.values()], since: isComplete ? 0 : (oldest?.atMs ?? 0) };
}

/** A recovery keeps the record of a restore, but may have lost the restored data. A later promotion has verified all data. */
function isRecoveredSinceOrigin(clusterId: string, { config, summaries, standbyAt }: History): boolean {
  if (config.extensions?.standby === undefined) return recoveryCount(clusterId) > 0;
  const promotion = standbyAt === undefined ? -1 : summaries.findLastIndex(({ cause }) => cause === PRIMARY);
  const later = promotion < 0 ? summaries : summaries.slice(0, promotion);
  return later.some(({ author }) => author === RECOVERY_AUTHOR);
}

/** Whether the cluster has got its ID from a recovery after its last restore or promotion. */
export async function readIsRecovered(core: ClientCore, options: CallOptions): Promise<boolean> {
  const { clusterId } = core;
  return recoveryCount(clusterId) > 0 && isRecoveredSinceOrigin(clusterId, await readHistory(core, options));
}

/** Returns the time before which a cluster has all writes of one from which it was recovered, or 0 if that is unknown. */
export async function readKeptTime(
  core: ClientCore,
  formerId: string,
  options: CallOptions,
): Promise<number> {
  const { summaries } = await readHistory(core, options);
  const recoveries = summaries.filter(({ author }) => author === RECOVERY_AUTHOR);
  const length = recoveryCount(core.clusterId) - recoveryCount(formerId);
  // Version 0.8.0 has stored no time, and a later recovery can lose the history.
  const timeOf = (cause = ''): number => Date.parse(cause.slice(RECOVERY_CAUSE.length)) || 0;
  return Math.min(...Array.from({ length }, (_, at) => timeOf(recoveries[at]?.cause)));
}

async function restoreSourceOf(core: ClientCore, history: History): Promise<string | undefined> {
  if (isRecoveredSinceOrigin(core.clusterId, history)) return undefined;
  try {
    const steps = new RestoreSteps(core, 'any', shardMapOf(history.config), INSPECT_MS);
    const { phase, backupId } = await steps.send(0, { step: RestoreStep.inspect });
    return phase === RestorePhase.finished ? backupId : undefined;
  } catch (error) {
    // A full disk refuses the step, and must not prevent a backup. Any one backup of a timeline can name its source.
    if (error instanceof FlotillaError) return undefined;
    throw error;
  }
}

/** `archivedAt` is the replicated time of the last acknowledged point. */
export async function readClusterAncestry(
  core: ClientCore,
  archivedAt: number,
  options: CallOptions,
): Promise<Ancestry> {
  const history = await readHistory(core, options);
  return { ...ancestryOf(history, archivedAt), restoredFrom: await restoreSourceOf(core, history) };
}

/** Returns when the cluster last became a standby, or 0. It continues none of its earlier backups. */
export async function readStandbyTime(core: ClientCore, options: CallOptions): Promise<number> {
  return (await readHistory(core, options)).standbyAt ?? 0;
}

/** Records where the points of all earlier backups end. It must precede whatever replaces `archivedAt` without continuing them. */
export async function closePoints(core: ClientCore, archivedAt: number, options: CallOptions): Promise<void> {
  const history = await readHistory(core, options);
  const last = history.config.extensions?.lastBackup;
  if (last === undefined || ancestryOf(history, archivedAt).ancestors.every(({ isClosed }) => isClosed))
    return;
  // The second entry puts back the backup that `status` shows.
  for (const id of [`points-until-${archivedAt}`, last.id])
    await adminCall(core, 'recordBackup', { requestId: core.requestId(), id, timeMs: last.timeMs }, options);
}
