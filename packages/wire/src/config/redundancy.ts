import { recoveryCount } from './cluster-id.ts';
import type { ClusterConfig, GroupRecord } from './config.ts';

/** The author of the configs that a recovery writes. Stored histories contain this text, so it must not change. */
export const RECOVERY_AUTHOR = 'flotilla recover';

/** The cause of such a config is this text, followed by a time up to which every group has its writes. */
export const RECOVERY_CAUSE = 'recover from a lost quorum, keeping the writes before ';

/** The fewest voters with which a group survives a failure. */
export const REDUNDANT_VOTERS = 3;

/** The groups that survive no failure, with the controller first. A group that is leaving does not count. */
export function underReplicatedGroups({ controller, groups }: ClusterConfig): GroupRecord[] {
  if (groups.length === 0) return [];
  return [controller, ...groups].filter(
    ({ leaving, replicas }) => !leaving && replicas.length < REDUNDANT_VOTERS,
  );
}

/**
 * The under-replicated groups of a cluster that has lost replicas in a recovery. The config does not record the former
 * counts, but Raft IDs show whether there ever was a second replica: a single one takes ID 1, and one more per recovery.
 */
export function groupsReducedByRecovery(clusterId: string, config: ClusterConfig): GroupRecord[] {
  const recoveries = recoveryCount(clusterId);
  if (recoveries === 0) return [];
  const wasReplicated = [config.controller, ...config.groups].some(
    ({ nextRaftId }) => nextRaftId > recoveries + 2,
  );
  return wasReplicated ? underReplicatedGroups(config) : [];
}
