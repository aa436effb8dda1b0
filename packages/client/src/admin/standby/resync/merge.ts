import { RestoreStep } from '@flotilla/wire';
import type { MapDescription } from '@flotilla/wire/internal/shard-map';
import { adminCall } from '../../../calls/admin-call.ts';
import { SMALL_STEPS_MAX } from '../../backup/restore-target.ts';
import { replaced, type StandbyCluster } from '../cluster.ts';
import { stopIfRefused } from '../splits.ts';
import type { StandbyOptions } from '../types.ts';
import { type StandbyView, shardsOf } from '../view.ts';
import { mergedCount } from './layout.ts';

const MOVE_POLL_MS = 200;

/** Undoes the splits that the source lacks, or takes its shard count, once this follower has emptied and claimed all shards (docs/internals/standby.md#merging-emptied-shards). */
export async function mergeEmptied(
  cluster: StandbyCluster,
  before: StandbyView,
  source: MapDescription,
  { onEvent }: StandbyOptions,
): Promise<StandbyView> {
  let view = before;
  const shardCount = mergedCount(view.config, source);
  if (shardCount === undefined) return view;
  onEvent?.({ event: 'merging', shardCount });
  do {
    if (view.config.shards.some(({ intent }) => intent?.paused === false)) await cluster.sleep(MOVE_POLL_MS);
    else await requestMerge(cluster, view, shardCount);
    view = await cluster.inspectClaimed();
  } while (mergedCount(view.config, source) !== undefined);
  return view;
}

/** A later resync changes the config before it loads, so a delayed request has no effect. */
async function requestMerge(cluster: StandbyCluster, view: StandbyView, shardCount: number): Promise<void> {
  const { core, steps, call } = cluster;
  const floors = { revisionFloor: 0, timeFloor: 0, sessionCutoff: 0 };
  for (const { marker, resync } of (await cluster.inspectShards(view)).states) {
    if (marker === undefined || !cluster.holds({ marker }) || resync === undefined) throw replaced();
    floors.timeFloor = Math.max(floors.timeFloor, marker.contactAt);
    floors.sessionCutoff = Math.max(floors.sessionCutoff, resync.sessionCutoff);
  }
  await steps.each(shardsOf(view), SMALL_STEPS_MAX, async (shard) => {
    const { revision, records } = await steps.send(shard, { step: RestoreStep.inspect });
    // The groups would never apply the merge.
    if (records > 0) throw replaced();
    floors.revisionFloor = Math.max(floors.revisionFloor, revision);
  });
  const params = { requestId: core.requestId(), ifConfig: view.config.number, shardCount, ...floors };
  await adminCall(core, 'mergeShards', params, call).catch(stopIfRefused('merge'));
}
