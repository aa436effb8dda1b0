import type { CallOptions } from '../../promise-operations.ts';
import type { Admin } from '../admin.ts';
import { BackupError } from '../backup/backup-error.ts';
import { withResumeAdvice } from '../backup/restore-cluster.ts';
import { StandbyCluster } from './cluster.ts';
import { close, closingAdvice, demote } from './demote.ts';
import { Follower } from './follower.ts';
import { PointCache } from './point-cache.ts';
import { planOnly, promote } from './promote.ts';
import { ResyncRun } from './resync/run.ts';
import { takeOver } from './take-over.ts';
import type {
  DemoteOptions,
  DemotionResult,
  FollowStandbyOptions,
  PromoteOptions,
  PromotionPlan,
  PromotionResult,
  ResyncResult,
  ResyncStandbyOptions,
  TakeOverOptions,
  TakeOverResult,
  UndoDemotionOptions,
} from './types.ts';
import { undo } from './undo.ts';

/** The commands of a standby. All their progress is replicated, so each can be interrupted and repeated. */

export { decidePromotion } from './promotion-decision.ts';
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

/** Empties a demoted cluster, or a standby that cannot continue. Resolves once it has loaded the latest point. */
export function resyncStandby({ core }: Admin, options: ResyncStandbyOptions): Promise<ResyncResult> {
  return StandbyCluster.use(core, options, (cluster) =>
    new ResyncRun(cluster, options).run().catch(unfinished(cluster, 'the resync')),
  );
}

/** Reads the points that a promotion would apply, and changes nothing. */
export function planPromotion({ core }: Admin, options: PromoteOptions): Promise<PromotionPlan> {
  return StandbyCluster.use(core, options, (cluster) => planOnly(cluster, options));
}

/** Applies the remaining points, and opens the cluster to clients. */
export function promoteStandby({ core }: Admin, options: PromoteOptions): Promise<PromotionResult> {
  const cache = new PointCache(options);
  return StandbyCluster.use(core, options, (cluster) =>
    promote(cluster, { ...options, ...cache.options }).catch(unfinished(cluster, 'the promotion')),
  ).finally(() => cache.close());
}

/** Records that this cluster, which already serves, has replaced another. */
export function takeOverFrom({ core }: Admin, options: TakeOverOptions): Promise<TakeOverResult> {
  return StandbyCluster.use(core, options, (cluster) => takeOver(cluster, options));
}

/** Closes a primary to clients, and returns the point that has all its writes. */
export function demoteCluster({ core }: Admin, options: DemoteOptions): Promise<DemotionResult> {
  return StandbyCluster.use(core, options, (cluster) =>
    demote(cluster, options).catch((error: unknown) => {
      if (error instanceof BackupError && error.reason !== 'wrong-key' && !cluster.hasClaim)
        error.message += `. ${closingAdvice(core.clusterId)}`;
      return unfinished(cluster, 'the demotion', ', or reopen the cluster with --undo')(error);
    }),
  );
}

/** Closes a cluster to clients at once. Nothing proves that a restore point has its last writes. */
export function closeCluster({ core }: Admin, options: CallOptions): Promise<{ readonly changed: boolean }> {
  return StandbyCluster.use(core, options, async (cluster) => ({
    changed: await close(cluster).catch(unfinished(cluster, 'the demotion')),
  }));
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

function unfinished(cluster: StandbyCluster, task: string, how?: string): (error: unknown) => never {
  return (error) => {
    if (!cluster.hasClaim) throw error;
    const { config, marker } = cluster.lastSeen;
    const isDelayed =
      marker?.begun !== undefined && config?.shards.some(({ intent }) => intent !== undefined);
    throw withResumeAdvice(
      error,
      task,
      isDelayed ? ', after the moves in `flotilla moves` have finished or been cancelled' : how,
    );
  };
}
