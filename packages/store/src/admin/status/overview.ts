import type { StoreId } from '@flotilla/base';
import type { ClusterConfig, ClusterOverview, MoveProgress, StatusPage } from '@flotilla/wire';
import type { StoreReport } from './report.ts';

interface OverviewInputs {
  readonly config: ClusterConfig;
  readonly reports: ReadonlyMap<StoreId, StoreReport>;
  readonly status: Omit<StatusPage, 'next'>;
  readonly moves: readonly MoveProgress[];
}

/** Extends the status with each shard's size and load, as reported by its leader. */
export function makeOverview({ config, reports, status, moves }: OverviewInputs): ClusterOverview {
  const owners = config.shards.map(({ owner }) => owner);
  const operations = owners.map(() => 0);
  const bytes = owners.map(() => 0);
  for (const { gid, leader } of status.groups) {
    const replica = reports.get(leader)?.replicas.find((each) => each.gid === gid);
    for (const { shard, bytes: size, rate } of replica?.serving ?? []) {
      operations[shard] = Math.round(rate?.operations ?? 0);
      bytes[shard] = size;
    }
  }
  return { status, owners, operations, bytes, moves };
}
