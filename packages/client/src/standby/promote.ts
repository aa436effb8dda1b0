import { must } from '@flotilla/base';
import { StandbyStep } from '@flotilla/wire/internal/standby';
import { BackupError } from '../backup/backup-error.ts';
import { floorsOf, restoreAuth } from '../backup/restore-cluster.ts';
import { refusal, SMALL_STEPS_MAX } from '../backup/restore-target.ts';
import { applyPoint } from './apply-point.ts';
import { lostState, replaced, type StandbyCluster } from './cluster.ts';
import { DemotionRecord } from './demotion-record.ts';
import { walkToLastPoint } from './promotion-plan.ts';
import type { PromoteOptions, PromotionPlan, PromotionResult } from './types.ts';

/** The problems of a destination that can be read. */
const BROKEN_CHAIN: ReadonlySet<string> = new Set([
  'missing-point',
  'corrupt-point',
  'forked-point',
  'foreign-point',
]);

/** Opens a standby at its last point (decision 191). */
export async function promote(cluster: StandbyCluster, options: PromoteOptions): Promise<PromotionResult> {
  await cluster.inspect();
  let plan = await walkToLastPoint(cluster, options);
  if (plan.state === 'standby') plan = await commit(cluster, plan, options);
  // No claim can follow the commit point, so every run finishes under the same one.
  cluster.claim = must(cluster.marker, 'a standby').claim;
  const changed = plan.state !== 'promoted';
  if (changed) await open(cluster, options);
  // The promotion may have used its claim to allow splits.
  cluster.claim++;
  if (cluster.config.extensions?.standby?.role === 'standby') await cluster.recordRole('primary');
  return { ...plan, changed };
}

async function commit(
  cluster: StandbyCluster,
  plan: PromotionPlan,
  options: PromoteOptions,
): Promise<PromotionPlan> {
  checkLoss(plan, options);
  checkDestination(plan, options);
  do {
    await cluster.inspect();
    if (cluster.marker?.promotion !== undefined) throw replaced();
    cluster.chooseClaim();
  } while (!(await cluster.claimFirst('promoting')));
  const { newestTime, heartbeatMs, problem } = must(cluster.marker, 'a standby');
  cluster.reportRegularly(() => ({ newestTime, heartbeatMs, problem }));
  // The follower may have advanced until the claim.
  await cluster.inspect();
  if (cluster.marker?.claim !== cluster.claim) throw replaced();
  await cluster.claimOthers('promoting');
  const reached = await walkToLastPoint(cluster, options, {
    until: plan.point.time,
    take: (state, file) => applyPoint(cluster, state, file, options),
  });
  const { point } = reached;
  const { clusterId } = cluster.core;
  await checkShards(cluster);
  // An undo removes the record and then looks for the note, so one of the two commands sees the other.
  const record = new DemotionRecord(options.from, plan.sourceClusterId);
  if (plan.isLossless && reached.isLossless) await notePromotion(record, clusterId, options);
  const { isLossless: isRecorded, successorClusterId } = await record.assess(
    clusterId,
    point.time,
    cluster.loadedPoint.header.shards,
  );
  const isLossless = isRecorded && plan.isLossless && reached.isLossless;
  const result = { ...(point.id === plan.point.id ? plan : reached), isLossless, successorClusterId };
  checkLoss(result, options);
  const floors = floorsOf(
    cluster.loadedPoint.header,
    options.revisionFloor,
    cluster.core.ports.clock.wallMs(),
  );
  const { role } = await cluster.send(0, {
    step: StandbyStep.promote,
    ifPoint: point.id,
    promotion: { ...floors, isLossless },
  });
  if (role === 'promoting') throw lostState(0);
  return result;
}

/** A standby may lack the right to write, which must not prevent its promotion. */
async function notePromotion(
  record: DemotionRecord,
  clusterId: string,
  { onWarning }: PromoteOptions,
): Promise<void> {
  try {
    await record.notePromotion(clusterId);
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
    onWarning?.(
      `the destination does not record this promotion, so \`standby demote --undo\` could reopen the old primary: stop its stores. Cause: ${error.message}`,
    );
  }
}

function checkLoss(
  { isLossless, point, problem, successorClusterId }: PromotionPlan,
  { acceptLoss }: PromoteOptions,
): void {
  if (isLossless || acceptLoss === true) return;
  if (successorClusterId !== undefined)
    throw refusal(
      'loss-not-accepted',
      `cluster ${successorClusterId} has already taken over from this standby's primary, and a promotion would lose all its writes: follow its destination with an empty cluster, or stop it and add --accept-loss`,
    );
  const advice =
    problem === undefined
      ? 'demote the primary first. If it is demoted, check the access to the destination and try again. Otherwise stop it'
      : `first make the later points readable (${problem.reason}). If that is impossible, stop the primary`;
  throw refusal(
    'loss-not-accepted',
    `a promotion would lose all writes after ${new Date(point.time).toISOString()}: ${advice} and add --accept-loss`,
  );
}

/** A wrong location, key or credential hides intact points, and a promotion cannot be reversed. */
function checkDestination({ problem, unreachable, point }: PromotionPlan, { id }: PromoteOptions): void {
  if (problem === undefined || id !== undefined) return;
  if (unreachable !== undefined && BROKEN_CHAIN.has(problem.reason)) return;
  throw refusal(
    'destination-unread',
    `the destination may have later points: ${problem.message}. To promote without them, add --id ${point.id}`,
  );
}

/** Every shard must be able to open, because the commit point cannot be reversed. */
async function checkShards(cluster: StandbyCluster): Promise<void> {
  const { shards } = cluster.loadedPoint.header;
  for (const [shard, { marker, recordDigest }] of (await cluster.claimOthers('promoting')).entries()) {
    const wanted = shards[shard]?.recordDigest;
    const isAtPoint = marker?.offset === 0 && marker.replays === cluster.marker?.point?.replays;
    if (!isAtPoint || wanted?.hi !== recordDigest.hi || wanted.lo !== recordDigest.lo) throw lostState(shard);
  }
}

async function open(cluster: StandbyCluster, { skipAuth, revisionFloor }: PromoteOptions): Promise<void> {
  const { core, shards, loadedPoint } = cluster;
  const marker = must(cluster.marker, 'a standby');
  const point = must(marker.point, 'a complete point');
  const promotion = must(marker.promotion, 'a committed promotion');
  if (revisionFloor !== undefined && revisionFloor > promotion.revisionFloor)
    throw refusal(
      'floor-fixed',
      `an earlier run has fixed the revision floor at ${promotion.revisionFloor}: finish the promotion without --revision-floor`,
    );
  // An import only adds, so an earlier one would have kept users whom the primary revoked later.
  if (loadedPoint.auth !== '' && skipAuth !== true) await restoreAuth(core, loadedPoint.auth, cluster.call);
  // Shard 0 opens last, because status reports the promotion for as long as it is closed.
  for (const part of [shards.slice(1), shards.slice(0, 1)]) {
    await cluster.steps.each(part, SMALL_STEPS_MAX, async (shard) => {
      const { role } = await cluster.send(shard, { step: StandbyStep.open, point, ...promotion });
      if (role !== 'primary') throw lostState(shard);
    });
  }
}
