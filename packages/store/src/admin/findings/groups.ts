import { formatList, shell } from '@flotilla/base';
import { isWaitingForUpgrade } from '@flotilla/host';
import { type FindingContext, formatGroup, formatGroups } from './context.ts';
import { leaderlessProblem, storesWithLostData, toleratedFailures } from './quorum.ts';

/** Finds problems with groups and the shards that they own. */
export function findInGroups(context: FindingContext): void {
  const { groups, reports, addProblem } = context;
  for (const group of groups) {
    if (group.leader === '') addProblem(leaderlessProblem(group, context));
    else if (group.shardsNotServing.length > 0) {
      addProblem({
        severity: 'critical',
        what: `group ${group.gid} does not serve ${group.shardsNotServing.length} of its ${group.shards} shards`,
        evidence: `its leader ${group.leader} holds no serving copy of ${formatList(group.shardsNotServing)}`,
        next: 'a new leader needs a moment: check again, and read the log of its store if this persists',
        command: 'flotilla status',
      });
    }
  }
  for (const { gid, leader, shards } of groups) {
    const stuck = reports.get(leader)?.replicas.find((each) => each.gid === gid)?.stuck ?? '';
    if (stuck === '') continue;
    addProblem({
      severity: gid === 0 || shards > 0 ? 'critical' : 'warning',
      what: noProgress(gid),
      evidence: `its leader on ${leader} is ${stuck}`,
      next: 'check the disks and logs of the named stores',
      command: 'flotilla top',
    });
  }
  for (const [storeId, { replicas }] of reports) {
    for (const { gid, broken } of replicas) {
      if (broken === '') continue;
      if (isWaitingForUpgrade(broken)) {
        addProblem({
          severity: 'warning',
          what: `the replica of ${formatGroup(gid)} on ${storeId} is waiting for a newer binary`,
          evidence: broken,
          next: `restart ${storeId} with a newer version of Flotilla: its data is intact`,
          command: 'flotilla upgrade status',
        });
        continue;
      }
      const hasLeader = groups.some((group) => group.gid === gid && group.leader !== '');
      addProblem({
        severity: 'warning',
        what: `the replica of ${formatGroup(gid)} on ${storeId} stopped`,
        evidence: broken,
        next: hasLeader
          ? 'the group continues without it: replace it, copying its data first if you want to investigate'
          : 'keep its data directory: the group has no leader, and the data may be needed for recovery; if the disk works again, restart the store',
        command: hasLeader
          ? shell`flotilla replace ${gid} --from ${storeId} --to ${storeId}`
          : 'flotilla doctor',
      });
    }
  }
  lostReplicas(context);
  for (const { gid, incoming } of groups) {
    if (incoming === undefined || reports.has(incoming.storeId)) continue;
    addProblem({
      severity: 'warning',
      what: `${formatGroup(gid)} is waiting for its new replica on ${incoming.storeId}`,
      evidence: `store ${incoming.storeId} does not answer`,
      next: 'start that store, or drain it to place the replica elsewhere',
      command: shell`flotilla drain ${incoming.storeId}`,
    });
  }
  unassignedShards(context);
}

/**
 * Reports the replicas of stores that restarted without their data. Until its replicas are rebuilt, their groups
 * tolerate one failure fewer.
 */
function lostReplicas(context: FindingContext): void {
  const { config, addProblem } = context;
  const recoverable = [config.controller, ...config.groups]
    .map((record) => ({ record, lost: storesWithLostData(record, context) }))
    .filter(({ record, lost }) => lost.length > 0 && lost.length <= toleratedFailures(record));
  for (const { storeId } of config.stores) {
    const gids = recoverable.filter(({ lost }) => lost.includes(storeId)).map(({ record }) => record.gid);
    if (gids.length === 0) continue;
    addProblem({
      severity: 'warning',
      what: `${storeId} has lost its replicas of ${formatGroups(gids)}`,
      evidence: 'it restarted with an empty data directory or a missing replica',
      next: 'they are being rebuilt, a few at a time: do not stop another store until that finishes',
      command: 'flotilla status',
    });
  }
}

/** Reports shards without an owner. A shard that has never had an owner indicates incomplete setup, not an outage. */
function unassignedShards({ config, addProblem }: FindingContext): void {
  const { shards, groups } = config;
  const unowned = shards.filter(({ owner }) => owner === 0);
  if (unowned.length === 0 || config.number === 0) return;
  const what = `${unowned.length} of ${shards.length} shards belong to no group yet`;
  if (unowned.every(({ intent }) => intent !== undefined)) {
    const details = 'each is being assigned to its first group';
    addProblem({
      severity: 'warning',
      what,
      evidence: details,
      next: 'wait for the assignments to finish',
      command: 'flotilla moves',
    });
    return;
  }
  addProblem({
    severity: 'warning',
    what,
    evidence: groups.length === 0 ? 'there is no data group' : '',
    next: 'create groups to own them',
    command: groups.length === 0 ? 'flotilla scale --groups fewest' : 'flotilla scale',
  });
}

/** The problem of a group whose leader is stuck. */
export function noProgress(gid: number): string {
  return `${formatGroup(gid)} is making no progress`;
}
