import { DRILL_SHARD_COUNT } from '@flotilla/wire/internal/cluster-role';
import type { StandbyCluster } from './cluster.ts';
import type { StandbyView } from './view.ts';

/** A drill cluster has the open shards of a primary, and the role of a standby (docs/internals/standby.md#drills). */

export function recordDrill(cluster: StandbyCluster): Promise<void> {
  return cluster.recordRole('standby', DRILL_SHARD_COUNT);
}

/** Makes a drill cluster the primary. The claim of shard 0 orders this against a concurrent demotion. */
export async function endDrill(cluster: StandbyCluster, view: StandbyView): Promise<void> {
  cluster.chooseClaim();
  cluster.raiseClaimToTime(view.marker?.promotion?.timeFloor);
  await cluster.claimFirst(view, 'primary');
  await cluster.recordRole('primary');
}
