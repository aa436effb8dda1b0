import { hasDrillData } from '@flotilla/wire/internal/cluster-role';
import { RefusedError } from '../../errors.ts';
import { BackupError } from '../backup/backup-error.ts';
import type { BackupInfo } from '../backup/backup-info.ts';
import { backupsOf } from '../backup/points/point-chain.ts';
import { refusal } from '../backup/restore-target.ts';
import type { Entry, Period } from '../backup/succession/record.ts';
import { SuccessionRecords } from '../backup/succession/records.ts';
import {
  entriesOf,
  mayBeReplaced,
  replacementText,
  type SuccessionState,
  stateOf,
} from '../backup/succession/state.ts';
import type { StandbyCluster } from './cluster.ts';
import { recordDrill } from './drill.ts';
import { inspectPrimary, ownPeriod } from './primary.ts';
import type { UndoDemotionOptions } from './types.ts';
import type { StandbyView } from './view.ts';

/** Reopens a demoted cluster, and returns whether it was demoted. For an open cluster, it corrects the records and the order of sites. */
export async function undo(cluster: StandbyCluster, options: UndoDemotionOptions): Promise<boolean> {
  let { view } = await inspectPrimary(cluster);
  if (hasDrillData(view.config)) return reopenDrill(cluster, view);
  const isDemoted = view.marker?.role === 'demoted';
  const role = view.config.extensions?.standby?.role;
  if (!isDemoted && role === undefined && options.force !== true) return false;
  const backups = backupsOf(options.to);
  // `force` stands in for a lost destination. With the key, this one would show whether the undo is safe.
  await backups.catch((error: unknown) => {
    if (error instanceof BackupError && error.reason === 'wrong-key') throw error;
  });
  if (isDemoted) {
    // It fences a demotion that has yet to add its record.
    cluster.chooseClaim();
    view = await cluster.claimFirst(view, 'demoted');
  }
  await recordUndo(cluster, view, options, isDemoted, backups).catch((error: unknown) => {
    if (options.force !== true || !(error instanceof BackupError || error instanceof RefusedError))
      throw error;
    options.onWarning?.(
      `the destination does not record this undo, so a promotion may omit later writes without --accept-loss, and a recorded takeover closes this cluster again: run this command again without --force when the destination is available. Cause: ${error.message}`,
    );
  });
  const wasClosed = isDemoted || role === 'demoted';
  if (!wasClosed && options.force !== true) return false;
  // Clients take any new claim for a closure that they have missed.
  if (!wasClosed)
    options.onWarning?.(
      'the clients of a lost successor can now return to this cluster, and its own clients are told to connect again',
    );
  if (isDemoted) await cluster.claimOthers('primary');
  // Shard 0 opens last, because status reports the demotion for as long as it is closed.
  cluster.chooseClaim();
  // The clients of a lost successor return only to a cluster that opened later.
  if (options.force === true) cluster.raiseClaimToTime();
  await cluster.claimFirst(view, 'primary');
  await cluster.recordRole('primary');
  return wasClosed;
}

/** Only a takeover makes a drill cluster the primary, so it reopens as a drill, of which the destination knows nothing. */
async function reopenDrill(cluster: StandbyCluster, view: StandbyView): Promise<boolean> {
  if (view.config.extensions?.standby?.role !== 'demoted') return false;
  cluster.chooseClaim();
  const claimed = await cluster.claimFirst(view, 'demoted');
  await cluster.claimOthers('primary');
  cluster.chooseClaim();
  await cluster.claimFirst(claimed, 'primary');
  await recordDrill(cluster);
  return true;
}

/** If a demotion has no record, it may be one of version 0.6.0, to which a note without a time belongs. */
function withUndatedNotes(entries: Entry[], period: Period): Entry[] {
  if (entriesOf(entries, period).length > 0) return entries;
  return entries.map((entry) => ({ ...entry, time: entry.time ?? period.since }));
}

async function recordUndo(
  cluster: StandbyCluster,
  view: StandbyView,
  { to, signKey, force, onWarning }: UndoDemotionOptions,
  isDemoted: boolean,
  backups: Promise<readonly BackupInfo[]>,
): Promise<void> {
  const { clusterId } = cluster.core;
  // A write also succeeds in a wrong or unmounted destination.
  if (!(await backups).some((backup) => backup.clusterId === clusterId))
    throw refusal(
      'not-followed',
      'the destination has no backup of this cluster: name the one that the demotion used, and check that the endpoints are those of the demoted cluster',
    );
  const checkNotReplaced = (state: SuccessionState): void => {
    if (!mayBeReplaced(state)) return;
    const danger = `${replacementText(clusterId, state)}, so both would accept writes`;
    if (force !== true)
      throw refusal(
        'already-promoted',
        `${danger}: ${isDemoted ? 'keep this one demoted' : 'stop this one, which is open'}, or stop the other and add --force`,
      );
    const successorId = state.kind === 'replaced' ? state.takeover.successorId : 'ID';
    onWarning?.(
      `${danger}: make sure that one of them is stopped. To fence the other, run \`flotilla standby take-over DEST --replaces ${successorId} --force\` here. This cluster may issue lower versions and fencing tokens than the other has`,
    );
  };
  const [records, period] = [
    new SuccessionRecords(to, clusterId, { signKey }),
    await ownPeriod(cluster, view),
  ];
  const seen = isDemoted ? withUndatedNotes(await records.read(), period) : await records.read();
  const state = stateOf(seen, period);
  checkNotReplaced(state);
  if (!isDemoted && state.kind === 'primary') return;
  await records.add({ kind: 'undo' }, seen, period);
  // A promotion also writes and then reads, so one of the two commands sees the other.
  checkNotReplaced(stateOf(await records.read(), period));
}
