import { must } from '@flotilla/base';
import { StandbyStep } from '@flotilla/wire/internal/standby';
import { RefusedError } from '../../errors.ts';
import { BackupError } from '../backup/backup-error.ts';
import { floorsOf } from '../backup/restore-cluster.ts';
import { refusal, SMALL_STEPS_MAX } from '../backup/restore-target.ts';
import type { PlannedTakeover } from '../backup/succession/takeover.ts';
import { applyPoint } from './apply-point.ts';
import { checkDestination } from './check-destination.ts';
import { lostState, replaced, type StandbyCluster } from './cluster.ts';
import { isDrill, recordDrill } from './drill.ts';
import { observePrimary } from './primary-activity.ts';
import { avoidableLoss, checkLoss, checkResumable } from './promotion-loss.ts';
import { walkToLastPoint } from './promotion-plan.ts';
import { SourceSuccession } from './source-succession.ts';
import { fixedStart, notRecorded, planTakeoverBy, takeOver } from './take-over.ts';
import type { PromoteOptions, PromotionPlan, PromotionResult } from './types.ts';
import { importUsers } from './users.ts';
import { loadedPoint, type StandbyView, shardsOf } from './view.ts';

/** Reads the points that a promotion would apply and the state of the primary, and changes nothing. */
export async function planOnly(cluster: StandbyCluster, options: PromoteOptions): Promise<PromotionPlan> {
  const view = await cluster.inspect();
  const reached = await walkToLastPoint(cluster, view, options);
  await checkDestination(cluster, view, reached, options);
  const isPrimary = reached.state === 'promoted' && !isDrill(view);
  const plan = { ...reached, ...(!isPrimary && (await observePrimary(cluster, reached, options))) };
  await options.onPlan?.(plan);
  // The silence has just been observed.
  await checkTakeover(
    cluster,
    plan,
    plan.activity?.kind === 'silent' ? { ...options, force: true } : options,
  );
  return plan;
}

/** Checks the takeover of a promotion, if it has one. An unusable destination must not prevent the promotion. */
async function checkTakeover(
  cluster: StandbyCluster,
  { state, sourceClusterId, point, problem }: PromotionPlan,
  options: PromoteOptions,
): Promise<PlannedTakeover | undefined> {
  if (options.takeOver !== true || state === 'promoted' || problem?.reason === 'storage') return undefined;
  // The primary may have stored more points since an earlier run fixed this one.
  const start = state === 'committed' ? fixedStart(point, options.id !== undefined) : undefined;
  return planTakeoverBy(cluster, sourceClusterId, options, start).catch((error: unknown) => {
    const isEmpty = error instanceof RefusedError && error.reason === 'not-followed';
    if (!isEmpty && !(error instanceof BackupError)) throw error;
    options.onWarning?.(`the takeover cannot be recorded now: ${error.message}`);
    return undefined;
  });
}

/** Opens a standby at its last point (decision 191). */
export async function promote(cluster: StandbyCluster, options: PromoteOptions): Promise<PromotionResult> {
  let view = await cluster.inspect();
  let planned: Omit<PromotionResult, 'changed'> = await walkToLastPoint(cluster, view, options);
  await checkDestination(cluster, view, planned, options);
  await options.onPlan?.(planned);
  if (isDrill(view)) return takeOverIfAsked(cluster, planned, options);
  if (planned.state === 'committed') {
    checkResumable(planned, options);
    // A refusal must precede the role, or a primary that has returned would lose its clients.
    const takeover = await checkTakeover(cluster, planned, options);
    const formerClusterId = await takeover?.record(planned.point).then(
      () => takeover.formerId,
      (error: unknown) => {
        if (error instanceof BackupError) return undefined;
        throw error;
      },
    );
    planned = { ...planned, formerClusterId };
  }
  if (planned.state === 'standby') ({ view, planned } = await commit(cluster, planned, options));
  cluster.adoptClaim(view);
  const changed = planned.state !== 'promoted';
  // An interrupted run has left the role of a standby, which clients with two sites ignore. Each run can therefore decide again.
  const isForced = options.takeOver === true && options.force === true;
  if (changed && !planned.isLossless && planned.formerClusterId === undefined && !isForced)
    planned = { ...planned, activity: (await observePrimary(cluster, planned, options)).activity };
  if (view.marker?.role === 'opening') await open(cluster, view, options);
  // The promotion may have used its claim to allow splits.
  cluster.incrementClaim();
  if (planned.activity?.kind === 'alive') {
    await recordDrill(cluster);
    if (options.takeOver === true)
      throw refusal(
        'primary-running',
        `no takeover was recorded, because ${planned.activity.text}. This cluster is now a drill, and \`flotilla status\` names its next step`,
      );
    return { ...planned, changed, isDrill: true };
  }
  // The role of a primary outranks the drill of a concurrent run.
  cluster.incrementClaim();
  cluster.raiseClaimToTime(view.marker?.promotion?.timeFloor);
  if (view.config.extensions?.standby?.role === 'standby') await cluster.recordRole('primary');
  if (options.takeOver !== true || planned.formerClusterId !== undefined) return { ...planned, changed };
  const { formerClusterId } = await takeOver(cluster, options).catch((cause: unknown) => {
    if (!(cause instanceof BackupError || cause instanceof RefusedError)) throw cause;
    throw notRecorded(cause);
  });
  return { ...planned, changed, formerClusterId };
}

/** A repeated promotion leaves a drill as it is, whatever the primary does now. */
async function takeOverIfAsked(
  cluster: StandbyCluster,
  drill: PromotionPlan,
  options: PromoteOptions,
): Promise<PromotionResult> {
  if (options.acceptLoss !== true)
    throw refusal(
      'loss-not-accepted',
      'this cluster is a drill, so it lacks the later writes of the primary. If the primary is demoted, reopen it with `flotilla standby demote --undo`. `flotilla status` here shows how to end the drill',
    );
  if (options.takeOver !== true) return { ...drill, changed: false };
  const { formerClusterId } = await takeOver(cluster, options);
  return { ...drill, isDrill: false, changed: true, formerClusterId };
}

async function commit(
  cluster: StandbyCluster,
  plan: PromotionPlan,
  options: PromoteOptions,
): Promise<{ view: StandbyView; planned: Omit<PromotionResult, 'changed'> }> {
  checkLoss(plan, options);
  const avoidable = options.id === undefined && avoidableLoss(plan);
  if (avoidable) throw avoidable;
  const takeover = await checkTakeover(cluster, plan, options);
  const { newestTime, heartbeatMs, problem } = must((await claimFirst(cluster)).marker, 'a standby');
  cluster.reportRegularly(() => ({ newestTime, heartbeatMs, problem }));
  // The follower may have advanced until the claim.
  let view = await cluster.inspectClaimed();
  await cluster.claimOthers('promoting');
  const reached = await walkToLastPoint(cluster, view, options, {
    until: plan.point.time,
    take: async (state, file) => {
      view = await applyPoint(cluster, view, state, file, options);
    },
  });
  const { point } = reached;
  await checkShards(cluster, view);
  const planned = await recordSuccession(cluster, view, { ...plan, point }, takeover, options);
  const floors = floorsOf(loadedPoint(view).header, options.revisionFloor, cluster.core.ports.clock.wallMs());
  const marker = await cluster.send(0, {
    step: StandbyStep.promote,
    ifPoint: point.id,
    promotion: {
      ...floors,
      // The periods of succession records must start in order, even while the clock is behind the log time.
      timeFloor: Math.max(floors.timeFloor, point.time + 1),
      isLossless: planned.isLossless,
    },
  });
  if (marker.role === 'promoting') throw lostState(0);
  return { view: { ...view, marker }, planned };
}

/** Repeats the claim until no follower precedes it. */
async function claimFirst(cluster: StandbyCluster): Promise<StandbyView> {
  for (;;) {
    const view = await cluster.inspect();
    if (view.marker?.promotion !== undefined) throw replaced();
    cluster.chooseClaim();
    const claimed = await cluster.tryClaimFirst(view, 'promoting');
    if (claimed !== undefined) return claimed;
  }
}

/** Adds the record of an explicit or a lossless takeover, and returns the plan as the records then prove it. */
async function recordSuccession(
  { core }: StandbyCluster,
  view: StandbyView,
  plan: PromotionPlan,
  takeover: PlannedTakeover | undefined,
  options: PromoteOptions,
): Promise<Omit<PromotionResult, 'changed'>> {
  const point = loadedPoint(view);
  const succession = new SourceSuccession(options, plan.sourceClusterId, core.clusterId);
  const confirm = async (former: PromotionPlan): Promise<PromotionPlan> => {
    const current = former.isLossless ? { ...former, ...(await succession.assess(point)) } : former;
    checkLoss(current, options);
    return current;
  };
  const before = await confirm(plan);
  let formerClusterId: string | undefined;
  try {
    if (takeover !== undefined) await takeover.record(plan.point);
    else if (before.isLossless) await succession.recordPromotion(point);
    formerClusterId = takeover?.formerId;
    if (before.isLossless && options.verifyKey !== undefined && options.signKey === undefined)
      options.onWarning?.(
        'the record of this promotion is not signed, so commands with --verify-key cannot follow it: afterwards, run `flotilla standby take-over` here with --sign-key',
      );
  } catch (error) {
    if (error instanceof RefusedError && error.reason === 'primary-running')
      throw refusal(
        error.reason,
        `${error.message}. That cluster remains the primary, and this one is still a closed standby: keep the applications on the primary, and let \`flotilla standby follow\` continue here`,
      );
    // A standby may lack the right to write, which must not prevent its promotion.
    if (!(error instanceof BackupError)) throw error;
    options.onWarning?.(
      `the destination does not record this promotion, so the old primary could be reopened: stop its stores, and run \`flotilla standby take-over\` with write access. Cause: ${error.message}`,
    );
  }
  // An undo also writes and then reads, so one of the two commands sees the other.
  return { ...(await confirm(before)), formerClusterId };
}

/** Every shard must be able to open, because the commit point cannot be reversed. */
async function checkShards(cluster: StandbyCluster, view: StandbyView): Promise<void> {
  const { shards } = loadedPoint(view).header;
  for (const [shard, { marker, recordDigest }] of (await cluster.claimOthers('promoting')).entries()) {
    const wanted = shards[shard]?.recordDigest;
    const isAtPoint = marker?.offset === 0 && marker.replays === view.marker?.point?.replays;
    if (!isAtPoint || wanted?.hi !== recordDigest.hi || wanted.lo !== recordDigest.lo) throw lostState(shard);
  }
}

async function open(cluster: StandbyCluster, view: StandbyView, options: PromoteOptions): Promise<void> {
  const { revisionFloor } = options;
  const shards = shardsOf(view);
  const marker = must(view.marker, 'a standby');
  const point = must(marker.point, 'a complete point');
  const promotion = must(marker.promotion, 'a committed promotion');
  if (revisionFloor !== undefined && revisionFloor > promotion.revisionFloor)
    throw refusal(
      'floor-fixed',
      `an earlier run has fixed the revision floor at ${promotion.revisionFloor}: finish the promotion without --revision-floor`,
    );
  await importUsers(cluster, loadedPoint(view).auth, options);
  // Shard 0 opens last, because status reports the promotion for as long as it is closed.
  for (const part of [shards.slice(1), shards.slice(0, 1)]) {
    await cluster.steps.each(part, SMALL_STEPS_MAX, async (shard) => {
      const { role } = await cluster.send(shard, { step: StandbyStep.open, point, ...promotion });
      if (role !== 'primary') throw lostState(shard);
    });
  }
}
