import { shell } from '@flotilla/base';
import { hasDrillData } from '@flotilla/wire/internal/cluster-role';
import { adminCall } from '../../calls/admin-call.ts';
import { Journals } from '../../core/index.ts';
import { DeadlineError } from '../../errors.ts';
import { sha256Of } from '../backup/checksums.ts';
import type { PointName } from '../backup/points/catalog.ts';
import { answerOf } from '../backup/points/journal-calls.ts';
import { lastPointOf } from '../backup/points/point-chain.ts';
import { readPointFile } from '../backup/points/point-file.ts';
import { refusal } from '../backup/restore-target.ts';
import { signerOf } from '../backup/signature.ts';
import { SuccessionRecords } from '../backup/succession/records.ts';
import { isDemotedAt, mayBeReplaced, replacementText, stateOf } from '../backup/succession/state.ts';
import type { StandbyCluster } from './cluster.ts';
import { Destination } from './destination.ts';
import { checksumOf, haveSameData, type Positions } from './positions.ts';
import { closeShards, inspectPrimary, ownPeriod } from './primary.ts';
import type { DemoteOptions, DemotionResult, PointRef } from './types.ts';
import type { StandbyView } from './view.ts';

const WAIT_MS = 120_000;
/** Enough for one point at the default interval. */
const REPLACED_WAIT_MS = 12_000;
const POLL_MS = 100;
/** An archiver that has not reported for this long counts as stopped, unless the caller waits even longer. */
const STOPPED_MS = 300_000;

/** Closes a cluster without its archiver and its destination. Returns false if it was already demoted. */
export async function close(cluster: StandbyCluster): Promise<boolean> {
  const { view } = await inspectPrimary(cluster);
  const { standby, demotion } = view.config.extensions ?? {};
  const changed = view.marker?.role !== 'demoted';
  const isRepeated = standby?.role === 'demoted' && !changed;
  await closeShards(cluster, view, isRepeated ? demotion : { cause: 'forced', successorId: undefined });
  return changed;
}

/** Closes a primary, and waits until its archiver has stored all its writes (docs/internals/standby.md). */
export async function demote(cluster: StandbyCluster, options: DemoteOptions): Promise<DemotionResult> {
  const { to, signKey, onProgress } = options;
  const { clusterId } = cluster.core;
  if (signKey !== undefined) signerOf(signKey);
  const { view } = await inspectPrimary(cluster);
  if (hasDrillData(view.config))
    throw refusal(
      'not-followed',
      `this cluster was promoted as a drill, so no archiver stores its writes. ${closingAdvice(clusterId)}`,
    );
  const changed = view.marker?.role !== 'demoted';
  const [records, period] = [
    new SuccessionRecords(to, clusterId, { signKey }),
    await ownPeriod(cluster, view),
  ];
  const earlier = await records.read();
  const before = stateOf(earlier, period);
  if (before.kind === 'replaced') {
    const point = await closeReplaced(cluster, view, before.takeover.successorId, options);
    return { point, changed, replacement: replacementText(clusterId, before) };
  }
  const { start, isArchived } = await readArchiving(cluster, options);
  // Closing a cluster that no archiver copies to the destination would only cause an outage.
  if (start === undefined || (changed && !isArchived))
    throw refusal(
      'not-followed',
      `no archiver is adding restore points of this cluster to the destination: check its location, and that \`flotilla backup follow\` is running. ${closingAdvice(clusterId)}`,
    );
  // A forced undo may have left no record. If this demotion failed, the earlier one would pass for it.
  if (changed)
    await (before.kind === 'demoted'
      ? records.add({ kind: 'undo' }, earlier, period)
      : records.checkWritable());
  onProgress?.('closing');
  const shards = await closeShards(cluster, view, { cause: 'switch', successorId: undefined });
  onProgress?.('waiting');
  const { id, time } = await awaitLastPoint(cluster, start, shards, options);
  const point = { id, time };
  // An undo claims shard 0 before it adds its record, so the record of a replaced demotion cannot follow it.
  const seen = await records.read();
  await cluster.inspectClaimed();
  const state = stateOf(seen, period);
  if (mayBeReplaced(state)) return { point, changed, replacement: replacementText(clusterId, state) };
  const positionsSha256 = checksumOf(shards);
  if (!isDemotedAt(state, time, positionsSha256))
    await records.add({ kind: 'demotion', point, positionsSha256 }, seen, period, time);
  await cluster.inspectClaimed();
  return { point, changed };
}

/** The ID makes the cluster of another site refuse the command. */
export function closingAdvice(clusterId: string): string {
  const command = shell`flotilla standby demote --force --cluster-id ${clusterId}`;
  return `To close this cluster without a last restore point, run \`${command}\``;
}

/** No promotion depends on the last point of a replaced cluster, so this succeeds without one. */
async function closeReplaced(
  cluster: StandbyCluster,
  view: StandbyView,
  successorId: string,
  options: DemoteOptions,
): Promise<PointRef | undefined> {
  options.onProgress?.('closing');
  const shards = await closeShards(cluster, view, { cause: 'replaced', successorId });
  const { start, isArchived } = await readArchiving(cluster, options);
  if (start === undefined) return undefined;
  if (isArchived) options.onProgress?.('waiting');
  const wait = isArchived ? (options.wait ?? REPLACED_WAIT_MS) : 0;
  try {
    const { id, time } = await awaitLastPoint(cluster, start, shards, { ...options, wait });
    return { id, time };
  } catch (error) {
    if (error instanceof DeadlineError && error.details.reason === 'no-last-point') return undefined;
    throw error;
  }
}

/** Returns the newest point, and whether an archiver has recently continued it. */
async function readArchiving(
  { core }: StandbyCluster,
  { to, wait = 0 }: DemoteOptions,
): Promise<{ start: PointName | undefined; isArchived: boolean }> {
  const journals = new Journals(core);
  const { shards, time, archivedAt } = await answerOf(journals.survey()).finally(() => journals.close());
  const last = await lastPointOf(to, core.clusterId);
  const stored = last?.file?.header.shards ?? [];
  const continues = shards.every(
    ({ shard, isOpen, floor }) => isOpen && floor <= (stored[shard]?.position ?? 0),
  );
  return { start: last?.name, isArchived: continues && time - archivedAt < Math.max(STOPPED_MS, wait) };
}

/** Waits for a point, from `start` on, that has the positions and the users of a closed cluster. */
export async function awaitLastPoint(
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
