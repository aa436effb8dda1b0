import type { StandbyProblem } from '@flotilla/wire/internal/standby';
import type { PromoteOptions, PromotionDecision, PromotionFacts } from './types.ts';

/** Decides what a promotion does. The plan prints the result, and the command executes it. Nothing here does I/O. */

type Consent = Pick<PromoteOptions, 'acceptLoss' | 'takeOver' | 'id'>;

export function decidePromotion(facts: PromotionFacts, consent: Consent): PromotionDecision {
  const { state, isLossless } = facts;
  // The consent of an earlier run does not carry over, because the primary may have served since.
  if (state !== 'promoted' && !isLossless && consent.acceptLoss !== true)
    return { kind: 'refuse', reason: 'loss-not-accepted', message: lossText(facts) };
  const avoidable = consent.id === undefined ? avoidableLoss(facts) : undefined;
  if (avoidable !== undefined) return avoidable;
  if (consent.takeOver === true) return { kind: 'takeover' };
  if (state === 'promoted' || state === 'drill') return { kind: 'nothing' };
  // Silence does not show that the primary has stopped, so only its demotion or a takeover makes another one.
  return { kind: isLossless ? 'switch' : 'drill' };
}

/** A restore could not pass such a point either. */
export function isBrokenChain({ reason }: StandbyProblem): boolean {
  return reason === 'missing-point' || reason === 'corrupt-point';
}

function lossText({ state, point, problem, isReplica, successorClusterId, finding }: PromotionFacts): string {
  const writes = `writes after ${new Date(point.time).toISOString()}${finding === undefined ? '' : ` (${finding})`}`;
  if (state === 'drill')
    return 'this cluster is a drill, so it lacks the later writes of the primary. If the primary is demoted, reopen it with `flotilla standby demote --undo`. `flotilla status` here shows how to end the drill';
  if (state === 'committed')
    return `an unfinished promotion has fixed its restore point, and the destination does not rule out ${writes}: check the location and the key. To give up such writes, add --accept-loss --take-over, or only --accept-loss for a drill. If the primary has served since, keep that open instead, with \`flotilla standby demote --undo\` if necessary, and replace this standby by empty stores once you have saved any writes that it has accepted`;
  if (successorClusterId !== undefined)
    return `cluster ${successorClusterId} has already taken over from this standby's primary, and a promotion would lose all its writes: run \`flotilla standby resync\` with its destination, or stop it and add --accept-loss --take-over`;
  if (isReplica === true)
    return `a promotion may lose ${writes}: promote with the bucket that the demotion used. If that is lost, make sure that the primary is demoted or stopped, and add --accept-loss --take-over`;
  const advice =
    problem === undefined
      ? 'demote the primary first. If it is demoted, check the access to the destination and repeat the demotion. Otherwise stop it'
      : `first make the later points readable (${problem.reason}). If that is impossible, stop the primary`;
  return `a promotion would lose all ${writes}: ${advice} and add --accept-loss --take-over. For a drill, add only --accept-loss`;
}

/** A promotion cannot be reversed, so a loss that the destination may be able to avoid needs `--id`. */
function avoidableLoss({
  problem,
  unreachable,
  laterBackup,
  point,
}: PromotionFacts): PromotionDecision | undefined {
  if (laterBackup !== undefined)
    return {
      kind: 'refuse',
      reason: 'avoidable-loss',
      message: `the destination has later data than this standby can reach, in backup ${laterBackup.id}. To keep it, run \`flotilla standby resync\` first, or \`flotilla restore\` on an empty cluster if that backup has no restore points. Check the location too. To promote without that backup, add --id ${point.id}`,
    };
  if (problem === undefined || (unreachable !== undefined && isBrokenChain(problem))) return undefined;
  return {
    kind: 'refuse',
    reason: 'destination-unread',
    message: `the destination may have later points: ${problem.message}. Correct the location, the key or the credentials. To give up those points, add --id ${point.id}`,
  };
}
