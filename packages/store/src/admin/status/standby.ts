import { DecodeError, EMPTY_BYTES, type StoreId, utf8Decode } from '@flotilla/base';
import { type ClusterConfig, decodeAuthPolicy, type StandbyStatus } from '@flotilla/wire';
import { siteRoleOf } from '@flotilla/wire/internal/cluster-role';
import { promotionRefusal } from '@flotilla/wire/internal/promoted-policy';
import type { StandbyMarker } from '@flotilla/wire/internal/standby';
import type { LogClock } from '../../log-clock.ts';
import type { StoreContext } from '../../node/context.ts';
import { isDataReplica } from '../../node/data-replicas.ts';

/** The state of a standby. Shard 0 closes first and opens last, so its leader reports for the cluster (docs/internals/standby.md#health). */

/** A follower reports every 5 s. This allows for an election and for a restart of the follower. */
export const FOLLOWER_SILENT_MS_MAX = 30_000;
const LAG_LIMIT_MS_MIN = 60_000;
const LAG_LIMIT_HEARTBEATS = 3;

export type Progress = Pick<
  StandbyMarker,
  | 'role'
  | 'sourceClusterId'
  | 'contactAt'
  | 'completedAt'
  | 'newestTime'
  | 'heartbeatMs'
  | 'problem'
  | 'resync'
> &
  Readonly<Record<'point' | 'begun', StandbyStatus['point']>>;

export interface StandbyStats {
  /** Whether the config says that the cluster is a standby or is demoted. */
  readonly isClosed: boolean;
  /** Present on the leader of shard 0. */
  readonly status: StandbyStatus | undefined;
}

/** Log time stays ahead of the wall clock long after a wrong clock has been corrected. */
interface Now {
  readonly wallMs: number;
  readonly logMs: number;
}

/** The primary may date its points ahead. The last two bounds of a point's age each use the time of one cluster only. */
function lagOf({ point, completedAt, newestTime }: Progress, { wallMs, logMs }: Now): number | undefined {
  if (point === undefined) return undefined;
  return Math.round(Math.max(0, wallMs - point.time, logMs - completedAt, newestTime - point.time));
}

function stateOf(progress: Progress, now: Now): StandbyStatus['state'] {
  const { role, point, contactAt, newestTime, heartbeatMs, problem } = progress;
  // The follower exits after a mismatch, and a new one would not help.
  if (problem?.reason === 'digest-mismatch') return 'stopped';
  if (role !== 'following') return 'promoting';
  if (now.logMs - contactAt > FOLLOWER_SILENT_MS_MAX) return 'no-follower';
  if (problem !== undefined) return 'stopped';
  if (point === undefined) return 'loading';
  if ((lagOf(progress, now) ?? 0) <= Math.max(LAG_LIMIT_MS_MIN, LAG_LIMIT_HEARTBEATS * heartbeatMs))
    return 'following';
  return newestTime > point.time ? 'lagging' : 'no-points';
}

export function standbyStatusOf(progress: Progress, now: Now): StandbyStatus | undefined {
  const { role, sourceClusterId, point, begun, heartbeatMs, problem, resync } = progress;
  if (role === 'primary') return undefined;
  if (role === 'demoted') return { state: 'demoted' };
  return {
    state: stateOf(progress, now),
    sourceClusterId,
    point: point && { id: point.id, time: point.time },
    lagMs: lagOf(progress, now),
    hasPartialPoint: point && begun !== undefined,
    heartbeatMs: heartbeatMs || undefined,
    resync: resync && point === undefined ? { pointId: resync.pointId, bytes: resync.bytes } : undefined,
    problem: problem && { reason: problem.reason, message: problem.message },
  };
}

function isClosed(config: ClusterConfig): boolean {
  const role = siteRoleOf(config);
  return role === 'standby' || role === 'demoted';
}

export function standbyStats({ host, config, ports }: StoreContext, logClock: LogClock): StandbyStats {
  const replica = host.replica(config().shards[0]?.owner ?? 0);
  if (!isDataReplica(replica) || !replica.isLeader)
    return { isClosed: isClosed(config()), status: undefined };
  const marker = replica.machine.standby(0);
  const status = marker && standbyStatusOf(marker, { wallMs: ports.clock.wallMs(), logMs: logClock.nowMs() });
  return { isClosed: isClosed(config()), status: status ?? unreported(config()) };
}

/** Adds what would refuse a promotion. That needs a read of the point's users, which the metrics avoid. */
export function standbyReport(context: StoreContext, logClock: LogClock): StandbyStatus | undefined {
  const { status } = standbyStats(context, logClock);
  const { shards, extensions } = context.config();
  const replica = context.host.replica(shards[0]?.owner ?? 0);
  if (status?.point === undefined || !isDataReplica(replica)) return status;
  let auth = '';
  context.host.attempt(replica, () => {
    auth = utf8Decode(replica.machine.standbyAuth() ?? EMPTY_BYTES);
  });
  return auth === '' ? status : { ...status, promotionRefusal: refusalOf(extensions?.auth, auth) };
}

/** Apply stores a point's policy without decoding it, and an invalid one must not stop the store. */
function refusalOf(own: string | undefined, primary: string): StandbyStatus['promotionRefusal'] {
  try {
    return promotionRefusal(decodeAuthPolicy(own), decodeAuthPolicy(primary));
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    const message = `the primary's users and roles cannot be read (${error.message}): upgrade the standby, or use --skip-auth`;
    return { reason: 'unreadable-users', message };
  }
}

function unreported(config: ClusterConfig): StandbyStatus | undefined {
  return isClosed(config) ? { state: 'unknown' } : undefined;
}

/** Takes the report of the current leader, because a deposed one may also have sent one. */
export function reportedStandby(
  config: ClusterConfig,
  groups: readonly { readonly gid: number; readonly leader: StoreId }[],
  reports: ReadonlyMap<StoreId, { readonly standby?: StandbyStatus | undefined }>,
): StandbyStatus | undefined {
  const leader = groups.find(({ gid }) => gid === config.shards[0]?.owner)?.leader ?? '';
  return reports.get(leader)?.standby ?? unreported(config);
}
