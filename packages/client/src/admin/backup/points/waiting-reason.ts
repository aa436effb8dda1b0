import type { ClusterConfig } from '@flotilla/wire';
import { hasDrillData, siteRoleOf } from '@flotilla/wire/internal/cluster-role';

/** Returns why the archiver of a cluster must store nothing. The backups of a drill would be a second timeline. */
export function waitingReason(config: ClusterConfig | undefined): string | undefined {
  const role = siteRoleOf(config);
  if (role === 'standby') return 'the cluster is a standby: waiting for its promotion';
  if (!hasDrillData(config)) return undefined;
  return role === 'drill'
    ? 'the cluster was promoted as a drill, so none of its writes are backed up: waiting for `flotilla standby take-over`'
    : 'the cluster is demoted after a drill, so none of its writes are backed up: waiting for its resync and promotion';
}
