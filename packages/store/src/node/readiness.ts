import { groupNameText } from '@flotilla/base';
import type { Replica } from '@flotilla/host';
import { formatGroup } from '../admin/findings/context.ts';
import { type Health, stoppedText } from '../health.ts';
import { lineageReadiness } from '../lineage/conflicts.ts';
import { migrationText } from '../upgrade/migration.ts';
import type { StoreContext } from './context.ts';

/** Returns the reasons why the store is not ready; empty if it is. */
export function readinessFailures(context: StoreContext, health: Health, isShuttingDown: boolean): string[] {
  const { host, links } = context;
  const reasons = [...lineageReadiness(links.peers()), ...membershipFailures(context)];
  const migration = migrationText(context);
  if (migration !== undefined) reasons.unshift(migration);
  if (isShuttingDown) reasons.push('this store is draining');
  for (const { group, why, awaitsUpgrade } of host.unopened())
    reasons.push(stoppedText(groupNameText(group), why, awaitsUpgrade));
  for (const gid of missingGroups(context)) reasons.push(`${formatGroup(gid)} has no replica here yet`);
  const exempt = nonVoters(context);
  for (const replica of host.replicas()) {
    const problem = exempt.has(replica) ? undefined : health.problemOf(replica);
    if (problem !== undefined) reasons.push(problem);
  }
  return reasons;
}

function membershipFailures({ storeId, incarnation, clusterId, config }: StoreContext): string[] {
  if (clusterId() === '') return ['this store belongs to no cluster yet'];
  const { number, stores } = config();
  if (number === 0) return ['no config is known yet'];
  // Only a registered store can be assigned replicas. An outdated address does not prevent that.
  const isRegistered = stores.some((store) => store.storeId === storeId && store.incarnation === incarnation);
  return isRegistered ? [] : ['the controller does not know this store yet'];
}

/** Returns the groups whose member on this store, according to the config, does not exist here. */
function missingGroups({ storeId, host, config }: StoreContext): number[] {
  const { controller, groups, stores } = config();
  const isDraining = stores.some((store) => store.storeId === storeId && store.draining);
  const gids: number[] = [];
  for (const { gid, replicas, change } of [controller, ...groups]) {
    const own = replicas.find((place) => place.storeId === storeId);
    if (own === undefined || host.replica(gid)?.raftId === own.raftId) continue;
    // A draining store's replicas are rebuilt elsewhere. Wait only while that is in progress: if no other
    // store can take the replica, the wait would never end.
    if (!isDraining || change?.remove === own.raftId) gids.push(gid);
  }
  return gids;
}

/**
 * Returns the new replicas that do not vote yet. No quorum depends on them and their snapshots can take long,
 * so they do not affect readiness. A lost replica that one of them replaces still counts as missing.
 * Also returns the read replicas: a site that is cut off must stay ready to serve stale reads.
 */
function nonVoters({ host, config }: StoreContext): Set<Replica> {
  const { controller, groups } = config();
  const found = new Set<Replica>();
  for (const { gid, change } of [controller, ...groups]) {
    const replica = host.replica(gid);
    if (replica?.membership.isReadReplica(replica.raftId) === true) found.add(replica);
    if (replica === undefined || replica.raftId !== change?.add.raftId) continue;
    if (!replica.confState.voters.includes(replica.raftId)) found.add(replica);
  }
  return found;
}
