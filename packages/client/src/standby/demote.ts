import { RestorePhase, RestoreStep } from '@flotilla/wire';
import { BackupError } from '../backup/backup-error.ts';
import type { PointName } from '../backup/points/catalog.ts';
import { answerOf } from '../backup/points/journal-calls.ts';
import { backupsOf, lastPointOf } from '../backup/points/point-chain.ts';
import { readPointFile } from '../backup/points/point-file.ts';
import type { ArchiveStore } from '../backup/ports.ts';
import { refusal } from '../backup/restore-target.ts';
import { adminCall } from '../calls/admin-call.ts';
import { Journals } from '../core/index.ts';
import { DeadlineError, RefusedError } from '../errors.ts';
import { replaced, type StandbyCluster } from './cluster.ts';
import { DemotionRecord, sha256Of } from './demotion-record.ts';
import { Destination } from './destination.ts';
import { haveSameData, type Positions } from './positions.ts';
import type { DemoteOptions, DemotionResult, UndoDemotionOptions } from './types.ts';

const WAIT_MS = 120_000;
const POLL_MS = 100;
/** An archiver that has not reported for this long counts as stopped, unless the caller waits even longer. */
const STOPPED_MS = 300_000;

/** Closes a primary, and waits until its archiver has stored all its writes (decision 191). */
export async function demote(cluster: StandbyCluster, options: DemoteOptions): Promise<DemotionResult> {
  await inspectPrimary(cluster);
  const changed = cluster.marker?.role !== 'demoted';
  const start = await checkFollowed(cluster, options, changed);
  const record = new DemotionRecord(options.to, cluster.core.clusterId);
  // If this demotion failed, a record that an earlier one has left would pass for its own.
  if (changed) await record.remove();
  options.onProgress?.('closing');
  cluster.chooseClaim();
  await cluster.recordRole('demoted');
  // The role ends the splits of a range cluster, so only now are its shards known.
  if (cluster.config.origins !== undefined) await cluster.inspect();
  if (!(await cluster.claimFirst('demoted'))) throw replaced();
  const shards = await cluster.claimOthers('demoted');
  options.onProgress?.('waiting');
  const { id, time } = await awaitLastPoint(cluster, start, shards, options);
  await cluster.inspect();
  if (cluster.marker?.claim !== cluster.claim) throw replaced();
  await record.write(time, shards);
  // An undo claims shard 0 before it removes the record, so one of the two commands removes it.
  await cluster.inspect();
  if (cluster.marker?.claim === cluster.claim) return { point: { id, time }, changed };
  await record.remove();
  throw replaced();
}

const PROMOTED = 'a standby is or was being promoted in place of this cluster, so both would accept writes';

/** Reopens a demoted cluster, and returns whether it was demoted. It also removes a record that an open cluster has left. */
export async function undo(cluster: StandbyCluster, options: UndoDemotionOptions): Promise<boolean> {
  const { to, force } = options;
  await inspectPrimary(cluster);
  const isDemoted = cluster.marker?.role === 'demoted';
  const role = cluster.config.extensions?.standby?.role;
  if (!isDemoted && role === undefined) return false;
  const { clusterId } = cluster.core;
  const record = new DemotionRecord(to, clusterId);
  if (force !== true) await checkHasBackup(to, clusterId);
  if (isDemoted) {
    cluster.chooseClaim();
    if (!(await cluster.claimFirst('demoted'))) throw replaced();
  }
  await (force === true ? discard(record, clusterId, options) : record.remove());
  if (force !== true && (await record.hasPromotion()))
    throw refusal(
      'already-promoted',
      `${PROMOTED}: ${isDemoted ? 'keep this one demoted' : 'stop this one, which is open'}, or stop the other and add --force`,
    );
  if (!isDemoted && role !== 'demoted') return false;
  if (isDemoted) await cluster.claimOthers('primary');
  // Shard 0 opens last, because status reports the demotion for as long as it is closed.
  cluster.chooseClaim();
  if (!(await cluster.claimFirst('primary'))) throw replaced();
  await cluster.recordRole('primary');
  return true;
}

async function checkHasBackup(to: ArchiveStore, clusterId: string): Promise<void> {
  if ((await backupsOf(to)).some((backup) => backup.clusterId === clusterId)) return;
  throw refusal(
    'not-followed',
    'the destination has no backup of this cluster: name the one that the demotion used, and check that the endpoints are those of the demoted cluster',
  );
}

/** A deletion also succeeds in a wrong or unmounted destination, which does not have the record. */
async function discard(
  record: DemotionRecord,
  clusterId: string,
  { to, onWarning }: UndoDemotionOptions,
): Promise<void> {
  try {
    await record.remove();
    // An unreadable note must be removable too.
    if (await record.hasPromotion().catch(() => true))
      onWarning?.(`${PROMOTED}: make sure that one of them is stopped`);
    await record.removePromotion();
    await checkHasBackup(to, clusterId);
  } catch (error) {
    if (!(error instanceof BackupError || error instanceof RefusedError)) throw error;
    const cause =
      error instanceof BackupError ? error.message : 'this destination has no backup of the cluster';
    onWarning?.(
      `the record of the demotion may remain, so a promotion can wrongly report no loss until the archiver has stored a later write: run this command again when the destination is available. Cause: ${cause}`,
    );
  }
}

async function inspectPrimary(cluster: StandbyCluster): Promise<void> {
  await cluster.inspect();
  const { phase } = await cluster.steps.send(0, { step: RestoreStep.inspect });
  if (phase === RestorePhase.loading || phase === RestorePhase.sealed)
    throw refusal('not-primary', 'this cluster is a standby or is being restored: check the endpoints');
}

/** Returns the newest point. Closing a cluster that no archiver copies to the destination would only cause an outage. */
async function checkFollowed(
  { core }: StandbyCluster,
  { to, wait = 0 }: DemoteOptions,
  isServing: boolean,
): Promise<PointName> {
  const journals = new Journals(core);
  const { shards, time, archivedAt } = await answerOf(journals.survey()).finally(() => journals.close());
  const last = await lastPointOf(to, core.clusterId);
  const stored = last?.file?.header.shards ?? [];
  const continues = shards.every(
    ({ shard, isOpen, floor }) => isOpen && floor <= (stored[shard]?.position ?? 0),
  );
  const isRunning = time - archivedAt < Math.max(STOPPED_MS, wait);
  if (last !== undefined && (!isServing || (continues && isRunning))) return last.name;
  throw refusal(
    'not-followed',
    'no archiver is adding restore points of this cluster to the destination: check its location, and that `flotilla backup follow` is running',
  );
}

async function awaitLastPoint(
  cluster: StandbyCluster,
  start: PointName,
  shards: Positions,
  { to, wait = WAIT_MS }: DemoteOptions,
): Promise<PointName> {
  const { core, call } = cluster;
  const destination = new Destination(to);
  const deadlineMs = core.ports.clock.monoMs() + wait;
  for (let [last, checkedId] = [start, '']; ; await cluster.sleep(POLL_MS)) {
    const { backups } = await destination.backupsAfter(last.backupId);
    last = (await destination.points(last.backupId, last.number)).at(-1) ?? last;
    for (const { id } of backups.filter(({ clusterId }) => clusterId === core.clusterId))
      last = (await destination.points(id, 1)).at(-1) ?? last;
    if (last.id !== checkedId) {
      checkedId = last.id;
      const { header } = await readPointFile(to, last.id);
      const { policy = '' } = await adminCall(core, 'authPolicy', {}, call);
      if (haveSameData(header.shards, shards) && header.authSha256 === sha256Of(policy)) return last;
    }
    if (core.ports.clock.monoMs() < deadlineMs) continue;
    throw new DeadlineError(
      'the cluster is demoted, but no restore point has its last writes yet, so check the archiver',
      { outcome: 'unknown', details: { reason: 'no-last-point' } },
    );
  }
}
