import type { Admin } from '../admin.ts';
import { withResumeAdvice } from '../backup/restore-cluster.ts';
import { StandbyCluster } from './cluster.ts';
import { demote, undo } from './demote.ts';
import { Follower } from './follower.ts';
import { promote } from './promote.ts';
import { walkToLastPoint } from './promotion-plan.ts';
import type {
  DemoteOptions,
  DemotionResult,
  FollowStandbyOptions,
  PromoteOptions,
  PromotionPlan,
  PromotionResult,
  UndoDemotionOptions,
} from './types.ts';

/** The commands of a standby. All their progress is replicated, so each can be interrupted and repeated. */

export type * from './types.ts';

/** Makes an empty cluster a standby, or continues one. Resolves when the signal fires or the cluster is promoted. */
export function followStandby(
  { core }: Admin,
  options: FollowStandbyOptions,
): Promise<'aborted' | 'promoted'> {
  const stop = new AbortController();
  return StandbyCluster.use(core, { ...options, signal: stop.signal }, (cluster) =>
    new Follower(cluster, options).run(stop),
  );
}

/** Reads the points that a promotion would apply, and changes nothing. */
export function planPromotion({ core }: Admin, options: PromoteOptions): Promise<PromotionPlan> {
  return StandbyCluster.use(core, options, async (cluster) => {
    await cluster.inspect();
    return walkToLastPoint(cluster, options);
  });
}

/** Applies the remaining points, and opens the cluster to clients. */
export function promoteStandby({ core }: Admin, options: PromoteOptions): Promise<PromotionResult> {
  return StandbyCluster.use(core, options, (cluster) =>
    promote(cluster, options).catch(unfinished(cluster, 'the promotion')),
  );
}

/** Closes a primary to clients, and returns the point that has all its writes. */
export function demoteCluster({ core }: Admin, options: DemoteOptions): Promise<DemotionResult> {
  return StandbyCluster.use(core, options, (cluster) =>
    demote(cluster, options).catch(
      unfinished(cluster, 'the demotion', ', or reopen the cluster with --undo'),
    ),
  );
}

/** Reopens a demoted cluster. It is safe only if no standby has been promoted. */
export function undoDemotion(
  { core }: Admin,
  options: UndoDemotionOptions,
): Promise<{ readonly changed: boolean }> {
  return StandbyCluster.use(core, options, async (cluster) => ({
    changed: await undo(cluster, options).catch(unfinished(cluster, 'the undo of the demotion')),
  }));
}

/** A command changes nothing before it has chosen a claim. */
function unfinished(cluster: StandbyCluster, task: string, how?: string): (error: unknown) => never {
  return (error) => {
    if (cluster.claim === 0) throw error;
    const isDelayed =
      cluster.marker?.begun !== undefined && cluster.config.shards.some(({ intent }) => intent !== undefined);
    throw withResumeAdvice(
      error,
      task,
      isDelayed ? ', after the moves in `flotilla moves` have finished or been cancelled' : how,
    );
  };
}
