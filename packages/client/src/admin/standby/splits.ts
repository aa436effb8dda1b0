import type { MapDescription, ShardOrigin } from '@flotilla/wire/internal/shard-map';
import { adminCall } from '../../calls/admin-call.ts';
import { RefusedError } from '../../errors.ts';
import { continuesOrigins } from '../backup/origins.ts';
import type { PointFile } from '../backup/points/point-file.ts';
import { repeatSplits } from '../splits/run-splits.ts';
import { lostState, type StandbyCluster } from './cluster.ts';
import { StandbyStop } from './problems.ts';
import type { StandbyOptions } from './types.ts';
import type { StandbyView } from './view.ts';

/**
 * Checks that a standby can get the shards of a point. If it lacks some, returns the step that creates them. That step must wait
 * until the point is begun, when a refusal would also delay a promotion.
 */
export async function planSplits(
  cluster: StandbyCluster,
  view: StandbyView,
  file: PointFile,
  options: StandbyOptions,
): Promise<(() => Promise<StandbyView>) | undefined> {
  const shardCount = file.header.shards.length;
  if (view.config.shards.length > shardCount) throw lostState(shardCount);
  return planGrowth(cluster, view, { shardCount, origins: originsAt(view, file) }, options);
}

/** Like `planSplits`, for a map that is known to continue that of the standby. */
export async function planGrowth(
  cluster: StandbyCluster,
  view: StandbyView,
  { shardCount, origins }: MapDescription,
  { onEvent }: StandbyOptions,
): Promise<(() => Promise<StandbyView>) | undefined> {
  if (view.config.shards.length === shardCount) return undefined;
  await cluster.recordRole('standby', shardCount);
  if (origins !== undefined) {
    return async () => {
      onEvent?.({ event: 'splitting', shardCount });
      await repeatSplits(cluster, origins, cluster.call).catch(stopIfRefused('split'));
      return cluster.inspect();
    };
  }
  await double(cluster, view, true);
  return async () => {
    let grown = view;
    while (grown.config.shards.length < shardCount) {
      await double(cluster, grown, false);
      onEvent?.({ event: 'doubling', shardCount: 2 * grown.config.shards.length });
      grown = await cluster.inspect();
    }
    return grown;
  };
}

/** The standby's config has the origins that the point omits. Throws if the point does not continue them. */
export function originsAt(
  { config }: StandbyView,
  { header, newOrigins }: PointFile,
): ShardOrigin[] | undefined {
  if (newOrigins === undefined) return undefined;
  const own = config.origins ?? [];
  const omitted = header.shards.length - 1 - newOrigins.length;
  const origins = [...own.slice(0, omitted), ...newOrigins];
  if (own.length >= omitted && continuesOrigins(origins, own)) return origins;
  throw new StandbyStop(
    'forked-point',
    `the splits of restore point ${header.id} do not continue those of this standby: load the standby again with \`flotilla standby resync\``,
  );
}

/** Without `force`, a store of 0.8.0 refuses the doubling while another store is down. */
async function double({ core, call }: StandbyCluster, { config }: StandbyView, plan: boolean): Promise<void> {
  const params = { requestId: core.requestId(), plan, from: config.shards.length, force: true };
  await adminCall(core, 'doubleShards', params, call).catch(stopIfRefused('double'));
}

export function stopIfRefused(verb: 'split' | 'merge' | 'double'): (error: unknown) => never {
  return (error) => {
    if (!(error instanceof RefusedError)) throw error;
    throw new StandbyStop(
      'refused',
      `the standby cannot yet ${verb} its shards like the primary: ${error.message}`,
    );
  };
}
