import { isRecoveredFrom } from '@flotilla/wire';
import { RefusedError } from '../../errors.ts';
import { BackupError } from '../backup/backup-error.ts';
import type { BackupInfo } from '../backup/backup-info.ts';
import { readKeptTime } from '../backup/cluster-ancestry.ts';
import { parsePointId } from '../backup/points/catalog.ts';
import { backupsOf } from '../backup/points/point-chain.ts';
import { refusal } from '../backup/restore-target.ts';
import { lastInstantOf } from '../backup/succession/later-data.ts';
import { SuccessionRecords } from '../backup/succession/records.ts';
import { mayBeReplaced, replacementText, stateOf } from '../backup/succession/state.ts';
import { type PlannedTakeover, planTakeover, type Start } from '../backup/succession/takeover.ts';
import type { StandbyCluster } from './cluster.ts';
import { endDrill } from './drill.ts';
import { inspectPrimary, ownPeriod } from './primary.ts';
import type { PointRef, TakeOverOptions, TakeOverResult } from './types.ts';
import type { StandbyView } from './view.ts';

interface Origin {
  readonly sourceId: string | undefined;
  readonly point: PointRef | 'recovered' | undefined;
}

/** The start of a cluster that can apply no later point. */
export function fixedStart(point: PointRef, isNamed: boolean): Start {
  const advice = `to keep them, restore them into an empty cluster. To give them up, add --id ${point.id}`;
  return { point, isNamed, advice };
}

/** A recovered cluster starts at the last backup or point that all its groups have kept. */
async function recoveredStart(
  { core, call }: StandbyCluster,
  sourceId: string,
  backups: readonly BackupInfo[],
  { from, id, force }: TakeOverOptions,
): Promise<Start> {
  const own = backups.filter(({ clusterId }) => clusterId === sourceId);
  const time = await readKeptTime(core, sourceId, call);
  const point = await lastInstantOf(from, own, time);
  return {
    point: point ?? { id: '', time },
    isNamed: force === true || (point !== undefined && id === point.id),
    advice: `the recovery may have lost some of them. To keep them, restore an empty cluster with that ID as --id. To give them up, add ${point === undefined ? '--force' : `--id ${point.id}`}`,
  };
}

/** Lets readers name the omitted data. It has no ID, because no backup or point has exactly the data of a recovered cluster. */
function recordedStart({ omitsData }: PlannedTakeover, start: Start | undefined): PointRef | undefined {
  return omitsData && start !== undefined ? { id: '', time: start.point.time } : undefined;
}

export function planTakeoverBy(
  cluster: StandbyCluster,
  sourceId: string,
  { from, signKey, verifyKey, force, onWait, onWarning }: TakeOverOptions,
  start?: Start,
): Promise<PlannedTakeover> {
  const { clusterId: successorId, ports } = cluster.core;
  const waiting = { wallMs: () => ports.clock.wallMs(), sleep: (ms: number) => cluster.sleep(ms), onWait };
  return planTakeover({
    store: from,
    sourceId,
    successorId,
    start,
    hasFollowed: cluster.lastSeen.marker?.sourceClusterId === sourceId,
    signKey,
    verifyKey,
    force,
    onWarning,
    ...waiting,
  });
}

/** Returns the cluster from which this one was promoted, restored or recovered. `backups` are newest first. */
function originOf(
  clusterId: string,
  { marker }: StandbyView,
  backups: readonly BackupInfo[],
  id = '',
): Origin {
  const recovered = backups.find((backup) => isRecoveredFrom(clusterId, backup.clusterId));
  const point = parsePointId(id);
  // A recovery keeps the record of an earlier restore or promotion.
  if (recovered !== undefined && recovered.time >= (point?.time ?? 0))
    return { sourceId: recovered.clusterId, point: 'recovered' };
  const backup = backups.find((each) => each.id === (point?.backupId ?? id));
  const time = (point ?? backup)?.time;
  return {
    sourceId: marker?.sourceClusterId || backup?.clusterId,
    point: time === undefined ? undefined : { id, time },
  };
}

/** Records that a cluster which already serves has replaced another. A drill cluster then becomes the primary. */
export async function takeOver(cluster: StandbyCluster, options: TakeOverOptions): Promise<TakeOverResult> {
  const inspected = await inspectPrimary(cluster);
  const { view } = inspected;
  // A promotion that was interrupted after it opened the shards has also left the role of a standby.
  if (view.config.extensions?.standby?.role !== 'standby') return recordTakeover(cluster, inspected, options);
  const result = await recordTakeover(cluster, inspected, options).catch(async (error: unknown) => {
    if (options.force !== true || !isUnusableDestination(error)) throw error;
    // The destination may be lost together with the primary.
    await endDrill(cluster, view);
    throw notRecorded(error);
  });
  await endDrill(cluster, view);
  return { ...result, changed: true };
}

export function isUnusableDestination(error: unknown): error is Error {
  return error instanceof BackupError || (error instanceof RefusedError && error.reason === 'not-followed');
}

export function notRecorded({ message }: Error): Error {
  return refusal(
    'takeover-not-recorded',
    `this cluster is promoted and serves clients, but the former primary is not fenced: keep it stopped until \`flotilla standby take-over\` succeeds here. Cause: ${message}`,
  );
}

async function recordTakeover(
  cluster: StandbyCluster,
  { view, restoredFrom }: Awaited<ReturnType<typeof inspectPrimary>>,
  options: TakeOverOptions,
): Promise<TakeOverResult> {
  const { from, signKey, verifyKey, replaces, id } = options;
  const { clusterId } = cluster.core;
  if (view.marker?.role === 'demoted')
    throw refusal('not-primary', 'this cluster is demoted: use the endpoints of the cluster that serves');
  const entries = await new SuccessionRecords(from, clusterId, { signKey, verifyKey }).read();
  const own = stateOf(entries, await ownPeriod(cluster, view));
  if (mayBeReplaced(own))
    throw refusal(
      'already-promoted',
      `${replacementText(clusterId, own)}, which is this cluster: check the endpoints, or first run \`flotilla standby demote --undo --force\` here`,
    );
  const backups = await backupsOf(from);
  const origin = originOf(clusterId, view, backups, restoredFrom);
  const sourceId = replaces ?? origin.sourceId;
  if (sourceId === undefined)
    throw refusal(
      'no-origin',
      'this cluster was not promoted, restored or recovered from a cluster in the destination: check the endpoints and the location, or name the former primary with --replaces',
    );
  const point = sourceId === origin.sourceId ? origin.point : undefined;
  // A running primary always has later points, and released scripts replace one with `force` alone.
  const start =
    point === 'recovered'
      ? await recoveredStart(cluster, sourceId, backups, options)
      : point && fixedStart(point, id === point.id || options.force === true);
  const planned = await planTakeoverBy(cluster, sourceId, options, start);
  const changed = await planned.record(point === 'recovered' ? recordedStart(planned, start) : point);
  if (planned.isReplaced)
    options.onWarning?.(
      `this cluster had already replaced cluster ${planned.formerId}, and the destination shows no later promotion of that cluster. If it has been promoted since, it is not fenced: start its archiver, and repeat this command after its first backup`,
    );
  return { formerClusterId: planned.formerId, changed };
}
