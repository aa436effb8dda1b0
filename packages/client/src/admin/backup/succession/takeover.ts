import { must } from '@flotilla/base';
import type { BackupInfo } from '../backup-info.ts';
import { hasOldKey } from '../chain.ts';
import { readManifest, signatureError } from '../manifest.ts';
import { listFiles, parsePointId } from '../points/catalog.ts';
import { backupsOf } from '../points/point-chain.ts';
import type { ArchiveStore } from '../ports.ts';
import { refusal } from '../restore-target.ts';
import { signerOf } from '../signature.ts';
import { ActivityWatch, isProvenDemoted, type Waiting } from './activity.ts';
import { findLaterData } from './later-data.ts';
import { periodStartAt } from './period.ts';
import { takeoversIn } from './primaries.ts';
import { readPrimaries } from './read-primaries.ts';
import type { Entry, Period, PointRef } from './record.ts';
import type { RecordKeys } from './record-file.ts';
import { SuccessionRecords } from './records.ts';
import { lastEntries, mayBeReplaced, replacementText, stateOf, takeoverBy } from './state.ts';

/** An explicit takeover, which makes the archiver of the former primary demote its cluster (docs/internals/standby.md#succession-records). */

export interface Start {
  /** Its ID is empty if the destination has nothing as old as the successor's data. */
  readonly point: PointRef;
  /** Whether the operator has named the point, and thereby accepts that later data is omitted. */
  readonly isNamed: boolean;
  /** What to do otherwise. */
  readonly advice: string;
}

export interface TakeoverRequest extends Pick<RecordKeys, 'signKey' | 'verifyKey'>, Waiting {
  readonly store: ArchiveStore;
  /** The cluster to replace. If it has a recorded successor, the last successor is replaced. */
  readonly sourceId: string;
  readonly successorId: string;
  /** The data of the successor, to compare with that of the former primary. A promotion makes its own comparison. */
  readonly start?: Start | undefined;
  /** The successor was a standby of the source, whose archiver has therefore stored points in the right destination. */
  readonly hasFollowed?: boolean | undefined;
  /** Takes over although the former primary is not proven silent, or its state is unknown. */
  readonly force?: boolean | undefined;
  /** Called if the silence is only estimated, later data is omitted, or the archiver may never read the record. */
  readonly onWarning?: ((message: string) => void) | undefined;
}

export interface PlannedTakeover {
  readonly formerId: string;
  /** Whether the records already name this successor. They cannot show a later promotion of the former primary without a backup. */
  readonly isReplaced: boolean;
  /** Whether the operator has given up later data than that of `start`. */
  readonly omitsData: boolean;
  /**
   * Checks the former primary again, stores the record unless it exists, and returns whether it did. Rejects with
   * `primary-running` if that cluster has returned, and with `succession-conflict` if another command was faster.
   */
  record(point: PointRef | undefined): Promise<boolean>;
}

interface FormerPrimary {
  readonly records: SuccessionRecords;
  readonly entries: readonly Entry[];
  readonly period: Period;
  /** Whether a record names it as a successor. It can have been lost before its first backup. */
  readonly hasTakenOver: boolean;
  /** Those of the period, newest first. */
  readonly backups: readonly BackupInfo[];
}

/** Returns the cluster that is, or was, the primary before the successor. */
export async function findPrimary(request: TakeoverRequest): Promise<FormerPrimary> {
  const { store, sourceId, successorId, signKey, verifyKey } = request;
  const keys = { signKey, verifyKey };
  // After a forced undo, the source is the cluster that had replaced this one. Its promotion may lack a signature.
  const starts = takeoversIn(await new SuccessionRecords(store, successorId, {}).read())
    .filter((takeover) => takeover.successorId === sourceId)
    .map(({ point }) => periodStartAt(point?.id));
  const first = { clusterId: sourceId, since: Math.max(0, ...starts) };
  const { primaries, records } = await readPrimaries([store], first, keys);
  const recorded = primaries.find(
    ({ state }) => state.kind === 'replaced' && state.takeover.successorId === successorId,
  );
  const { clusterId, since } = must(recorded ?? primaries.at(-1), 'a primary');
  return {
    records: new SuccessionRecords(store, clusterId, keys),
    entries: records.get(clusterId) ?? [],
    period: { since },
    hasTakenOver: clusterId !== sourceId || starts.length > 0,
    backups: (await backupsOf(store)).filter((each) => each.clusterId === clusterId && each.time >= since),
  };
}

/** Returns the newest backup with points, which shows the archiver's keys. `backups` are newest first. */
export async function archiversBackup(
  store: ArchiveStore,
  backups: readonly BackupInfo[],
): Promise<BackupInfo | undefined> {
  for (const backup of backups)
    if ((await listFiles(store, backup.id)).some(({ name }) => parsePointId(name) !== undefined))
      return backup;
  return undefined;
}

/** An archiver that signs its backups obeys only records with the same key. */
async function checkSignKey({ store, signKey }: TakeoverRequest, { id }: BackupInfo): Promise<void> {
  const manifest = await readManifest(store, id);
  if (manifest.signature === undefined) return;
  if (signKey !== undefined && signatureError(manifest, signKey) === undefined) return;
  throw refusal(
    'sign-key-needed',
    `the former primary signs its backups, so its archiver would ignore this takeover: add --sign-key with the key of backup ${id}`,
  );
}

/** Returns whether the records leave open that the former primary serves. Rejects if another cluster may serve. */
async function mayServe(
  request: TakeoverRequest,
  { records, period, backups }: FormerPrimary,
): Promise<boolean> {
  const { store, successorId, signKey, verifyKey } = request;
  const { clusterId } = records;
  // An earlier takeover of the successor may lack its signature.
  const keys = { signKey, verifyKey, ownId: successorId };
  const state = stateOf(await new SuccessionRecords(store, clusterId, keys).read(), period);
  if (await isProvenDemoted(store, clusterId, state)) return false;
  if (state.kind === 'replaced' && state.takeover.successorId === successorId) return false;
  if (mayBeReplaced(state))
    throw refusal(
      'succession-unknown',
      `${replacementText(clusterId, state)}: make sure that no other cluster serves, and add --force`,
    );
  if (backups.length === 0)
    throw refusal(
      'succession-unknown',
      `cluster ${clusterId} has already taken over, and does not archive to this destination: stop it, and add --force`,
    );
  return true;
}

async function checkLaterData(
  { store, start, successorId, onWarning }: TakeoverRequest,
  { records, entries, period, backups }: FormerPrimary,
): Promise<boolean> {
  const isRepeated = takeoversIn(lastEntries(entries, period)).some(
    (each) => each.successorId === successorId,
  );
  if (start === undefined || isRepeated) return false;
  const later = await findLaterData(store, backups, start.point);
  if (later === undefined) return false;
  const [from, until] = [start.point, later].map(({ time }) => new Date(time).toISOString());
  const finding = `this takeover has the data of ${from}, and omits later writes of cluster ${records.clusterId}, which the destination has until ${until} in ${later.id}`;
  if (!start.isNamed) throw refusal('avoidable-loss', `${finding}: ${start.advice}`);
  onWarning?.(finding);
  return true;
}

/** The check before a load and the one before the record share a watch, so that only the first waits. */
async function checkSilent(
  { onWarning }: TakeoverRequest,
  watch: ActivityWatch,
  moment: 'plan' | 'record',
): Promise<void> {
  const { kind, text, isEstimate } = await watch.observe();
  if (kind === 'silent') {
    if (isEstimate === true && moment === 'plan') onWarning?.(text);
    return;
  }
  if (moment === 'record') throw refusal('primary-running', `no takeover was recorded, because ${text}`);
  throw refusal(
    'primary-running',
    kind === 'alive'
      ? `${text}. A copy or a drill needs no takeover. To replace that cluster, first stop or demote it`
      : `${text}. Its silence is not proven: make sure that it is stopped, and add --force`,
  );
}

/** Adds the record, and lists again. Of two concurrent commands, at least one sees the other. */
async function record(
  request: TakeoverRequest,
  primary: FormerPrimary,
  watch: ActivityWatch,
  point: PointRef | undefined,
): Promise<boolean> {
  const { successorId, force } = request;
  const { records, entries: planned, period, backups } = primary;
  const entries = await records.read();
  const state = stateOf(entries, period);
  const recorded = takeoverBy(state, successorId);
  // An interrupted promotion may have recorded an earlier point.
  if (recorded !== undefined && (point === undefined || point.id === recorded.point?.id)) return false;
  // `force` overrides only what the plan has seen.
  const isRival = (entry: Entry): boolean =>
    entry.kind === 'takeover' &&
    !('successorId' in entry && entry.successorId === successorId) &&
    !planned.some(({ tag }) => tag === entry.tag);
  if (lastEntries(entries, period).some(isRival))
    throw refusal(
      'succession-conflict',
      `no takeover was recorded, because another was faster: ${replacementText(records.clusterId, state)}`,
    );
  if (force !== true && (await mayServe(request, primary))) await checkSilent(request, watch, 'record');
  const time = Math.min(backups.at(-1)?.time ?? 0, point?.time ?? Number.POSITIVE_INFINITY);
  await records.add({ kind: 'takeover', successorId, point, isExplicit: true }, entries, period, time);
  const after = stateOf(await records.read(), period);
  if (takeoverBy(after, successorId) !== undefined) return true;
  throw refusal(
    'succession-conflict',
    `this takeover is disputed, because another command has added a record at the same time: ${replacementText(records.clusterId, after)}. Choose one cluster, stop the others, and repeat its command with --force`,
  );
}

/** Checks a takeover, and changes nothing. */
export async function planTakeover(request: TakeoverRequest): Promise<PlannedTakeover> {
  const { sourceId, successorId, signKey, force } = request;
  if (signKey !== undefined) signerOf(signKey);
  const primary = await findPrimary(request);
  const { records, entries, period, backups, hasTakenOver } = primary;
  const formerId = records.clusterId;
  const state = stateOf(entries, period);
  // If it was lost before its first backup, its archiver is assumed to sign as that of the successor does.
  const candidates =
    backups.length === 0 && hasTakenOver
      ? (await backupsOf(request.store)).filter(({ clusterId }) => clusterId === successorId)
      : backups;
  const archived = await archiversBackup(request.store, candidates);
  const latest = archived ?? candidates[0];
  if (latest !== undefined) await checkSignKey(request, latest);
  if (formerId === successorId)
    throw refusal('same-cluster', `cluster ${formerId} cannot take over from itself: check the endpoints`);
  if (backups.length === 0 && !hasTakenOver && takeoverBy(state, successorId) === undefined)
    throw refusal(
      'not-followed',
      `the destination has no backup of cluster ${sourceId}: name the destination of its archiver`,
    );
  if (
    request.hasFollowed === true &&
    archived === undefined &&
    backups.length > 0 &&
    !hasTakenOver &&
    force !== true
  )
    throw refusal(
      'succession-unknown',
      `the destination has backups of cluster ${formerId} but no restore points, so its archiver would not read a takeover here: name the destination that the follower used`,
    );
  const watch = new ActivityWatch(request.store, formerId, request);
  // A running primary always has later data, and nothing must advise giving that up.
  if (force !== true && (await mayServe(request, primary))) await checkSilent(request, watch, 'plan');
  const omitsData = await checkLaterData(request, primary);
  if (backups.length === 0 && hasTakenOver)
    request.onWarning?.(
      `cluster ${formerId} has no backup in this destination, so this takeover does not fence it unless it archives here: keep it stopped. If it has another destination, also run \`flotilla standby take-over\` there with --replaces ${formerId}`,
    );
  if (latest?.clusterId === formerId && (await hasOldKey(request.store, latest.id)))
    request.onWarning?.(
      `the last backup of cluster ${formerId} has an older encryption key than this takeover, so its archiver may be unable to read the record and demote it: keep that cluster stopped until its key file has the first key of yours`,
    );
  return {
    formerId,
    omitsData,
    isReplaced: state.kind === 'replaced' && state.takeover.successorId === successorId,
    record: (point) => record(request, primary, watch, point),
  };
}
