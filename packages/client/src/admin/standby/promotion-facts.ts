import { quote } from '@flotilla/base';
import { siteRoleOf } from '@flotilla/wire/internal/cluster-role';
import type { StandbyProblem } from '@flotilla/wire/internal/standby';
import { InvalidArgumentError } from '../../errors.ts';
import { BackupError } from '../backup/backup-error.ts';
import { digestOf } from '../backup/checksums.ts';
import { readManifest } from '../backup/manifest.ts';
import { parsePointId } from '../backup/points/catalog.ts';
import { readPointFile } from '../backup/points/point-file.ts';
import type { ArchiveStore } from '../backup/ports.ts';
import { floorsOf } from '../backup/restore-cluster.ts';
import { refusal } from '../backup/restore-target.ts';
import type { StandbyCluster } from './cluster.ts';
import { checkPlacedBeforeSplits } from './placement.ts';
import { nameOf, PointFeed, type TakePoint } from './point-feed.ts';
import { haveSameData, mayPrecede, type Positions } from './positions.ts';
import { problemOf } from './problems.ts';
import { isBrokenChain } from './promotion-decision.ts';
import { SourceSuccession } from './source-succession.ts';
import type { PointRef, PromoteOptions, PromotionFacts } from './types.ts';
import { checkNotReplaced, proveLossless } from './unfinished-promotion.ts';
import { planUsers } from './users.ts';
import { loadedPoint, type PointState, type StandbyView } from './view.ts';

/** What a promotion does with the points that its plan has only read. */
interface Execution {
  readonly take: TakePoint;
  /** A primary that is still running adds points for ever. */
  readonly until: number;
}

/** Goes through the points that a standby can reach. Without `execution`, it changes nothing. */
export async function walkToLastPoint(
  cluster: StandbyCluster,
  view: StandbyView,
  options: PromoteOptions,
  execution?: Execution,
): Promise<PromotionFacts> {
  const { marker } = view;
  if (marker === undefined || marker.sourceClusterId === '' || marker.role === 'demoted')
    throw refusal(
      'not-standby',
      `this cluster is ${marker?.role === 'demoted' ? 'a demoted primary' : 'not a standby'}: check the endpoints`,
    );
  const { role, sourceClusterId, point, begun, promotion } = marker;
  if (point === undefined)
    throw refusal(
      'not-loaded',
      'this standby has not loaded its first point: let `flotilla standby follow` finish it',
    );
  const plan = {
    sourceClusterId,
    point: { id: point.id, time: point.time },
    pendingPoints: 0,
  };
  if (promotion !== undefined) {
    await checkPromotedAt(point.id, options);
    // Clients of two sites use the cluster only once its config has the role.
    const siteRole = siteRoleOf(view.config);
    const isUnfinished = role === 'opening' || siteRole === 'standby';
    if (isUnfinished) await checkNotReplaced(cluster, point, options);
    // The primary may have been reopened since an interrupted run.
    const { isLossless, finding }: Pick<PromotionFacts, 'isLossless' | 'finding'> =
      isUnfinished && promotion.isLossless
        ? await proveLossless(cluster, view, sourceClusterId, point, options)
        : promotion;
    return {
      ...plan,
      state: isUnfinished ? 'committed' : siteRole === 'drill' ? 'drill' : 'promoted',
      users: await planUsers(cluster, view.point?.auth ?? '', options),
      // The marker keeps the proof of the run that has committed, which a later run may have refuted.
      isLossless: isLossless && siteRole !== 'drill',
      finding,
    };
  }
  if (marker.problem?.reason === 'digest-mismatch') throw refusal('digest-mismatch', marker.problem.message);

  let last = loadedPoint(view);
  const wanted = await wantedPositions(last, options);
  const feed = new PointFeed(options, sourceClusterId);
  let skipsChanges = false;
  const take: TakePoint = async (state, file) => {
    skipsChanges = wanted !== undefined && state.id !== begun?.id && !mayPrecede(state.header.shards, wanted);
    if (skipsChanges) return;
    if (execution === undefined) await checkPlacedBeforeSplits(cluster, view, file.file, options);
    else await execution.take(state, file);
    last = state;
    plan.pendingPoints++;
  };
  let problem: StandbyProblem | undefined;
  try {
    if (begun !== undefined) await feed.resume(last, begun, take);
    const until = execution?.until ?? Number.POSITIVE_INFINITY;
    for (let hasMore = true; hasMore && !skipsChanges && last.time < until;)
      hasMore = await feed.next(last, take);
  } catch (error) {
    problem = problemOf(error);
    if (problem === undefined || problem.reason === 'digest-mismatch' || problem.reason === 'refused')
      throw error;
    const unfinished = cluster.lastSeen.marker?.begun;
    if (unfinished !== undefined && unfinished.time > last.time)
      throw refusal(
        'begun-point-unreadable',
        `the standby has applied a part of restore point ${unfinished.id}, and needs the rest: ${problem.message}`,
      );
  }

  const { id, time, header } = last;
  const isWanted = wanted === undefined || haveSameData(wanted, header.shards);
  if (!isWanted || time < (execution?.until ?? 0)) {
    const why =
      problem?.message ??
      'a standby cannot go back or change its history; run the command with --plan and without --id';
    throw refusal(
      'point-unreachable',
      `the standby would open at restore point ${id}, not at ${options.id ?? 'the planned one'}: ${why}`,
    );
  }
  const users = await planUsers(cluster, last.auth, options);
  // An invalid floor must be refused before anything changes.
  floorsOf(header, options.revisionFloor, cluster.core.ports.clock.wallMs());
  const reached = {
    ...plan,
    state: 'standby',
    point: { id, time },
    isLossless: false,
    problem,
    users,
  } as const;
  // Each further call would wait for a destination that is lost.
  if (execution !== undefined || problem?.reason === 'storage') return reached;
  const assessed = await new SourceSuccession(options, sourceClusterId, cluster.core.clusterId).assess(last);
  if (assessed.isLossless && problem === undefined && !skipsChanges) return { ...reached, ...assessed };
  const lossy = {
    ...reached,
    ...assessed,
    isLossless: false,
    unreachable: (feed.newest?.time ?? 0) > time ? feed.newest : undefined,
  };
  if (options.id !== undefined) return lossy;
  return { ...lossy, laterBackup: await findLaterBackup(options.from, feed, last, lossy) };
}

/** Returns a backup with data after `point`. Any other cluster may be a successor whose takeover was not recorded. */
async function findLaterBackup(
  store: ArchiveStore,
  { destination }: PointFeed,
  point: PointState,
  { sourceClusterId, successorClusterId, problem }: PromotionFacts,
): Promise<PointRef | undefined> {
  try {
    const { backups } = await destination.backupsAfter(nameOf(point.id).backupId);
    const last = backups.findLast(
      ({ clusterId, time }) => clusterId === successorClusterId || time > point.time,
    );
    if (last === undefined) return undefined;
    const found = { id: last.id, time: last.time };
    if (problem !== undefined || last.clusterId !== sourceClusterId) return found;
    const marks = (await readManifest(store, last.id)).shards.map(({ mark }) => mark);
    return digestOf(marks) === digestOf(point.header.shards) ? undefined : found;
  } catch (error) {
    // Such a problem needs `--id` in any case.
    if (error instanceof BackupError && problem !== undefined && !isBrokenChain(problem)) return;
    throw error;
  }
}

async function checkPromotedAt(pointId: string, { from, id }: PromoteOptions): Promise<void> {
  if (id === undefined || id === pointId) return;
  const shardsOf = async (name: string): Promise<Positions> =>
    (await readPointFile(from, name)).header.shards;
  if (parsePointId(id) !== undefined && haveSameData(await shardsOf(id), await shardsOf(pointId))) return;
  throw refusal(
    'point-unreachable',
    `an earlier promotion has fixed restore point ${pointId}, whose data differs from ${id}: check the endpoints, or omit --id`,
  );
}

/** Later points with the same data also match `id`. They may have revoked a user. */
async function wantedPositions(
  current: PointState,
  { from, id }: PromoteOptions,
): Promise<Positions | undefined> {
  if (id === undefined) return undefined;
  if (parsePointId(id) === undefined)
    throw new InvalidArgumentError(
      `${quote(id)} is not the ID of a restore point: use the one that the demotion or the plan printed`,
    );
  return (id === current.id ? current : await readPointFile(from, id)).header.shards;
}
