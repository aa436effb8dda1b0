import { must } from '@flotilla/base';
import type { StandbyProblem, StandbyState } from '@flotilla/wire/internal/standby';
import { RefusedError } from '../../../errors.ts';
import { openRestorePoint } from '../../backup/points/open-point.ts';
import { readPointFile } from '../../backup/points/point-file.ts';
import type { RestoreSource } from '../../backup/ports.ts';
import { refusal } from '../../backup/restore-target.ts';
import { checkSecured } from '../apply-point.ts';
import { replaced, type StandbyCluster } from '../cluster.ts';
import { checkPlacedBeforeSplits } from '../placement.ts';
import { nameOf } from '../point-feed.ts';
import { problemOf } from '../problems.ts';
import type { FollowStandbyOptions } from '../types.ts';
import type { StandbyView } from '../view.ts';
import { hasAllWrites, verifyLastWrites } from './last-writes.ts';
import { checkLayout, mergedCount } from './layout.ts';
import { checkNotOlder, checkPrimary } from './source.ts';

/** Empties a standby that cannot continue, or a demoted cluster. The follower then loads it like a new one (docs/internals/standby.md#resync). */

/** The problems that a later full backup avoids. The others end when an operator removes their cause. */
const PROBLEMS: ReadonlySet<string> = new Set<StandbyProblem['reason']>([
  'missing-point',
  'corrupt-point',
  'forked-point',
  'foreign-point',
  'bad-signature',
  'wrong-key',
  'digest-mismatch',
]);

export interface ResyncPlan {
  /** The cluster after the checks. */
  readonly view: StandbyView;
  readonly source: RestoreSource;
  /** The point or backup that has all writes of a demoted cluster, unless their loss is accepted. */
  readonly archived: RestoreSource | undefined;
}

/** Whether a follower has failed with an error that only a resync ends. */
export function needsResync(cluster: StandbyCluster, error: unknown): boolean {
  const { marker } = cluster.lastSeen;
  const reason = problemOf(error)?.reason ?? (error instanceof RefusedError ? error.reason : '');
  if (marker?.role === 'demoted') return reason === 'not-empty';
  return marker?.role === 'following' && PROBLEMS.has(reason);
}

/** Checks everything that a resync needs, and changes nothing. Returns undefined if the source has no point yet. */
export async function planResync(
  cluster: StandbyCluster,
  options: FollowStandbyOptions,
): Promise<ResyncPlan | undefined> {
  const first = must(cluster.lastSeen.marker, 'a closed cluster');
  const inspect = async (): Promise<StandbyView> => {
    const view = await cluster.inspect();
    // A supervised follower claims the standby at each restart. That must not end a resync which holds no claim yet.
    const isUnchanged =
      cluster.hasClaim || first.role === 'demoted'
        ? view.marker?.claim === first.claim
        : view.marker?.role === 'following' && view.marker.resync?.id === first.resync?.id;
    if (!isUnchanged) throw replaced();
    return view;
  };
  const before = await inspect();
  const id = await options.firstPoint().catch(asRefusal);
  if (id === undefined) return undefined;
  const { source, archived } = await verify(cluster, before, id, options).catch(asRefusal);
  const view = await inspect();
  checkFits(view, source, options);
  return { view, source, archived };
}

async function verify(
  cluster: StandbyCluster,
  before: StandbyView,
  id: string,
  options: FollowStandbyOptions,
): Promise<Omit<ResyncPlan, 'view'>> {
  const { from, temporaryFile, verifyKey, signal, onProgress } = options;
  const { view, states } = await cluster.inspectShards(before);
  checkShards(view, states);
  await checkPrimary(cluster, view, id, options);
  const isDemoted = view.marker?.role === 'demoted';
  const archived = isDemoted
    ? await verifyLastWrites(cluster.core.clusterId, view, states, options)
    : undefined;
  const source = await openRestorePoint(from, id, { temporaryFile, verifyKey, signal, onProgress });
  await checkSecured(cluster, source.auth ?? '', options);
  await checkPlacedBeforeSplits(
    cluster,
    view,
    await readPointFile(from, id),
    options,
    source.origins && mergedCount(view.config, source),
  );
  return { source, archived };
}

/** The follower would retry a problem for ever, and could then empty the cluster long after the operator asked. */
function asRefusal(error: unknown): never {
  const problem = problemOf(error);
  if (problem === undefined || problem.reason === 'storage') throw error;
  throw refusal(problem.reason, `cannot resync, and nothing was deleted: ${problem.message}`);
}

function checkShards({ config, marker }: StandbyView, states: readonly StandbyState[]): void {
  if (marker?.role === 'demoted' && states.some((state) => state.marker?.role !== 'demoted'))
    throw refusal(
      'not-demoted',
      'some shards are open, because a demotion or its undo has not finished: run `flotilla standby demote` again',
    );
  if (config.shards.some(({ intent }) => intent?.paused === true))
    throw refusal(
      'moves-open',
      'a paused move would keep its shard from being emptied: resume or cancel it; see `flotilla moves`',
    );
}

/** The checks that another follower can invalidate by advancing. */
function checkFits(view: StandbyView, source: RestoreSource, options: FollowStandbyOptions): void {
  checkNotOlder(view, source, options);
  checkLayout(view.config, source);
}

/** Fences all other commands, checks that the plan still holds, and empties shard 0. The next claim empties the others. */
export async function commitResync(
  cluster: StandbyCluster,
  plan: ResyncPlan,
  options: FollowStandbyOptions,
): Promise<void> {
  const { view, source, archived } = plan;
  cluster.chooseClaim();
  const isDemoted = view.marker?.role === 'demoted';
  await cluster.claimFirst(view, isDemoted ? 'demoted' : 'following');
  // An earlier follower may have been allowed to split, and an earlier undo may still be opening shards.
  if (isDemoted) {
    const states = await cluster.claimOthers('demoted');
    if (archived !== undefined && !hasAllWrites(archived.shards, states)) throw replaced();
  } else await cluster.recordRole('standby');
  checkFits(await cluster.inspectClaimed(), source, options);
  const { backupId: id, clusterId: sourceClusterId, shards } = source;
  const bytes = shards.reduce((sum, shard) => sum + shard.bytes, 0);
  await cluster.resetFirst(sourceClusterId, { pointId: id, bytes });
  const { time } = nameOf(id);
  options.onEvent?.({ event: 'emptying', id, time, sourceClusterId, archivedId: archived?.backupId });
  // The role makes this cluster's archiver wait. Before the commit point, it would also end the ancestry of an intact cluster.
  await cluster.recordRole('standby');
}
