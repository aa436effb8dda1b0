import { must } from '@flotilla/base';
import { StandbyStep } from '@flotilla/wire/internal/standby';
import { RefusedError } from '../../errors.ts';
import { BackupError } from '../backup/backup-error.ts';
import { readManifest } from '../backup/manifest.ts';
import { parsePointId } from '../backup/points/catalog.ts';
import { floorsOf } from '../backup/restore-cluster.ts';
import { refusal, SMALL_STEPS_MAX } from '../backup/restore-target.ts';
import type { PlannedTakeover } from '../backup/succession/takeover.ts';
import { applyPoint } from './apply-point.ts';
import { lostState, replaced, type StandbyCluster } from './cluster.ts';
import { recordDrill } from './drill.ts';
import { observePrimary } from './primary-activity.ts';
import { decidePromotion } from './promotion-decision.ts';
import { walkToLastPoint } from './promotion-facts.ts';
import { SourceSuccession } from './source-succession.ts';
import { fixedStart, isUnusableDestination, notRecorded, planTakeoverBy, takeOver } from './take-over.ts';
import type {
  PromoteOptions,
  PromotionDecision,
  PromotionFacts,
  PromotionPlan,
  PromotionResult,
} from './types.ts';
import { importUsers } from './users.ts';
import { loadedPoint, type StandbyView, shardsOf } from './view.ts';

/** The former primary that a takeover has recorded, or the failure that `force` has overridden. */
type Fencing = string | Error | undefined;

/** Reads the points that a promotion would apply and the state of the primary, and changes nothing. */
export async function planOnly(cluster: StandbyCluster, options: PromoteOptions): Promise<PromotionPlan> {
  const facts = await walkToLastPoint(cluster, await cluster.inspect(), options);
  if (facts.state === 'promoted') return facts;
  const plan = { ...facts, ...(await observePrimary(cluster, facts, options)) };
  if (decidePromotion(facts, options).kind === 'takeover')
    await checkTakeover(cluster, facts, options, plan.activity?.kind === 'silent');
  return plan;
}

/** Opens a standby at its last point (docs/internals/standby.md). */
export async function promote(cluster: StandbyCluster, options: PromoteOptions): Promise<PromotionResult> {
  const view = await cluster.inspect();
  const facts = await walkToLastPoint(cluster, view, options);
  await options.onPlan?.(facts);
  const action = actionOf(facts, options);
  if (action === 'nothing') return { ...facts, changed: false, isDrill: facts.state === 'drill' };
  if (facts.state === 'drill' || facts.state === 'promoted') {
    const { formerClusterId } = await takeOver(cluster, options);
    return { ...facts, changed: facts.state === 'drill', isDrill: false, formerClusterId };
  }
  const takeover = action === 'takeover' ? await checkTakeover(cluster, facts, options) : undefined;
  if (facts.state === 'standby') return commit(cluster, facts, takeover, options);
  return finish(cluster, view, facts, await recordTakeover(takeover, facts, options), options);
}

/** Throws the refusal, if that is the decision. */
function actionOf(facts: PromotionFacts, options: PromoteOptions): PromotionDecision['kind'] {
  const decision = decidePromotion(facts, options);
  if (decision.kind === 'refuse') throw refusal(decision.reason, decision.message);
  return decision.kind;
}

/**
 * Returns an error if the destination cannot record the takeover, and `force` overrides that.
 * `isSilent` says that the caller has just observed the primary's silence.
 */
async function checkTakeover(
  cluster: StandbyCluster,
  { state, sourceClusterId, point, problem }: PromotionFacts,
  options: PromoteOptions,
  isSilent = false,
): Promise<PlannedTakeover | Error> {
  // Each further call would wait for a destination that is lost.
  if (problem?.reason === 'storage') return overridden(new BackupError('storage', problem.message), options);
  const { id, force = false } = options;
  const isNamed = id !== undefined || (state === 'drill' && force);
  // The primary may have stored more points since an earlier run fixed this one.
  const start = state === 'standby' ? undefined : fixedStart(point, isNamed);
  return planTakeoverBy(cluster, sourceClusterId, { ...options, force: force || isSilent }, start).catch(
    (error) => overridden(error, options),
  );
}

async function recordTakeover(
  takeover: PlannedTakeover | Error | undefined,
  { state, point }: PromotionFacts,
  options: PromoteOptions,
): Promise<Fencing> {
  if (takeover === undefined || takeover instanceof Error) return takeover;
  try {
    await takeover.record(point);
    return takeover.formerId;
  } catch (error) {
    if (state === 'standby' && error instanceof RefusedError && error.reason === 'primary-running')
      throw refusal(
        error.reason,
        `${error.message}. That cluster remains the primary, and this one is still a closed standby: keep the applications on the primary, and let \`flotilla standby follow\` continue here`,
      );
    return overridden(error, options);
  }
}

/** Without its destination, a takeover can neither see nor fence the primary, so the operator must vouch for its state. */
function overridden(error: unknown, { force }: PromoteOptions): Error {
  if (!isUnusableDestination(error)) throw error;
  if (force === true) return error;
  throw refusal(
    'destination-unusable',
    `this cluster is not promoted, because the destination cannot record the takeover: ${error.message}. Correct the location, the key or the credentials. If that is impossible, make sure that the primary is stopped, and add --force`,
  );
}

async function commit(
  cluster: StandbyCluster,
  planned: PromotionFacts,
  takeover: PlannedTakeover | Error | undefined,
  options: PromoteOptions,
): Promise<PromotionResult> {
  const { newestTime, heartbeatMs, problem } = must((await claimFirst(cluster)).marker, 'a standby');
  cluster.reportRegularly(() => ({ newestTime, heartbeatMs, problem }));
  // The follower may have advanced until the claim.
  let view = await cluster.inspectClaimed();
  await cluster.claimOthers('promoting');
  const { point } = await walkToLastPoint(cluster, view, options, {
    until: planned.point.time,
    take: async (state, file) => {
      view = await applyPoint(cluster, view, state, file, options);
    },
  });
  await checkShards(cluster, view);
  const succession = new SourceSuccession(options, planned.sourceClusterId, cluster.core.clusterId);
  /** Repeats the proof of a planned switch. An undo may have changed the decision. */
  const confirm = async (former: PromotionFacts): Promise<PromotionFacts> => {
    const current = former.isLossless
      ? { ...former, ...(await succession.assess(loadedPoint(view))) }
      : former;
    actionOf(current, options);
    return current;
  };
  const before = await confirm({ ...planned, point });
  const fencing = await recordTakeover(takeover, before, options);
  if (takeover === undefined && before.isLossless) await recordSwitch(succession, view, options);
  // An undo also writes and then reads, so one of the two commands sees the other.
  const facts = await confirm(before);
  const floors = floorsOf(loadedPoint(view).header, options.revisionFloor, cluster.core.ports.clock.wallMs());
  const marker = await cluster.send(0, {
    step: StandbyStep.promote,
    ifPoint: point.id,
    promotion: {
      ...floors,
      // The periods of succession records must start in order, even while the clock is behind the log time.
      timeFloor: Math.max(floors.timeFloor, point.time + 1),
      isLossless: facts.isLossless,
    },
  });
  if (marker.role === 'promoting') throw lostState(0);
  return finish(cluster, { ...view, marker }, facts, fencing, options);
}

/** Takes the steps after the commit point. Until the last, the config has the role of a standby, which clients with two sites ignore. */
async function finish(
  cluster: StandbyCluster,
  view: StandbyView,
  facts: PromotionFacts,
  fencing: Fencing,
  options: PromoteOptions,
): Promise<PromotionResult> {
  const isDrill = actionOf(facts, options) === 'drill';
  cluster.adoptClaim(view);
  if (view.marker?.role === 'opening') await open(cluster, view, options);
  // The promotion may have used its claim to allow splits.
  cluster.incrementClaim();
  if (isDrill) await recordDrill(cluster);
  else {
    // The role of a primary outranks the drill of a concurrent run.
    cluster.incrementClaim();
    cluster.raiseClaimToTime(view.marker?.promotion?.timeFloor);
    if (view.config.extensions?.standby?.role === 'standby') await cluster.recordRole('primary');
  }
  if (fencing instanceof Error) throw notRecorded(fencing);
  return { ...facts, changed: true, isDrill, formerClusterId: fencing };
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

/** A standby may lack the right to write, which must not prevent a planned switch. */
async function recordSwitch(
  succession: SourceSuccession,
  view: StandbyView,
  { from, signKey, onWarning }: PromoteOptions,
): Promise<void> {
  try {
    const point = loadedPoint(view);
    const { signature } = await readManifest(from, must(parsePointId(point.id), 'a point ID').backupId);
    await succession.recordPromotion(point);
    // A refusal would leave both sites closed for as long as the key is missing.
    if (signature !== undefined && signKey === undefined)
      onWarning?.(
        'the record of this promotion is not signed, so commands with --verify-key cannot follow it: afterwards, run `flotilla standby take-over` here with --sign-key',
      );
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
    onWarning?.(
      `the destination does not record this promotion, so the old primary could be reopened: stop its stores, and run \`flotilla standby take-over\` with write access. Cause: ${error.message}`,
    );
  }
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
