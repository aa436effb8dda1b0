import { listed } from '@flotilla/base';
import { isWaitingForUpgrade } from '@flotilla/host';
import { leaderlessProblem, storesWithLostData, toleratedFailures } from './quorum.ts';
import { groupsWords, groupWords, type Scene } from './scene.ts';

/** What is wrong with groups and with the shards that they should serve. */
export function findInGroups(scene: Scene): void {
  const { groups, reports, say } = scene;
  for (const group of groups) {
    if (group.leader === '') say(leaderlessProblem(group, scene));
    else if (group.shardsNotServing.length > 0) {
      say({
        severity: 'critical',
        what: `group ${group.gid} does not serve ${group.shardsNotServing.length} of its ${group.shards} shards`,
        evidence: `its leader ${group.leader} holds no serving copy of ${listed(group.shardsNotServing)}`,
        next: 'a new leader takes a moment: ask again, and look at the log of its store if this stays',
        command: 'flotilla status',
      });
    }
  }
  for (const { gid, leader, shards } of groups) {
    const stuck = reports.get(leader)?.replicas.find((each) => each.gid === gid)?.stuck ?? '';
    if (stuck === '') continue;
    say({
      severity: gid === 0 || shards > 0 ? 'critical' : 'warning',
      what: `${groupWords(gid)} gets nothing done`,
      evidence: `on ${leader}, which leads it, it is ${stuck}`,
      next: 'look at the disks and logs of the stores that are named',
      command: 'flotilla top',
    });
  }
  for (const [storeId, { replicas }] of reports) {
    for (const { gid, broken } of replicas) {
      if (broken === '') continue;
      if (isWaitingForUpgrade(broken)) {
        say({
          severity: 'warning',
          what: `the replica of ${groupWords(gid)} on ${storeId} is waiting for a newer binary`,
          evidence: broken,
          next: `restart ${storeId} with a newer version of Flotilla: its data is intact`,
          command: 'flotilla upgrade status',
        });
        continue;
      }
      const goesOn = groups.some((group) => group.gid === gid && group.leader !== '');
      say({
        severity: 'warning',
        what: `the replica of ${groupWords(gid)} on ${storeId} stopped`,
        evidence: broken,
        next: goesOn
          ? 'the group goes on without it: give it a new one, after copying its data if you want to look into it'
          : 'keep its data directory: the group has no leader, and this may be needed',
        command: goesOn ? `flotilla replace ${gid} --from ${storeId} --to ${storeId}` : 'flotilla doctor',
      });
    }
  }
  unfilled(scene);
  for (const { gid, incoming } of groups) {
    if (incoming === undefined || reports.has(incoming.storeId)) continue;
    say({
      severity: 'warning',
      what: `${groupWords(gid)} waits for its new replica on ${incoming.storeId}`,
      evidence: `store ${incoming.storeId} does not answer`,
      next: 'start that store, or let the replica go elsewhere',
      command: `flotilla drain ${incoming.storeId}`,
    });
  }
  homeless(scene);
}

/** A store came back without its data. Until it has been filled again, its groups bear one loss less than it seems. */
function unfilled(scene: Scene): void {
  const { config, say } = scene;
  const recoverable = [config.controller, ...config.groups]
    .map((record) => ({ record, lost: storesWithLostData(record, scene) }))
    .filter(({ record, lost }) => lost.length <= toleratedFailures(record));
  for (const { storeId } of config.stores) {
    const gids = recoverable.filter(({ lost }) => lost.includes(storeId)).map(({ record }) => record.gid);
    if (gids.length === 0) continue;
    say({
      severity: 'warning',
      what: `${storeId} has lost its replicas of ${groupsWords(gids)}`,
      evidence: 'it came back with a blank disk, or with a replica less',
      next: 'it is given new ones, a few at a time: stop no other store until then',
      command: 'flotilla status',
    });
  }
}

/** A shard that no group has had yet is unfinished set-up, not an outage. */
function homeless({ config, say }: Scene): void {
  const { shards, stores, groups } = config;
  const unowned = shards.filter(({ owner }) => owner === 0);
  if (unowned.length === 0 || config.number === 0) return;
  const what = `${unowned.length} of ${shards.length} shards belong to no group yet`;
  if (unowned.every(({ intent }) => intent !== undefined)) {
    const evidence = 'each is on its way to its first one';
    say({
      severity: 'warning',
      what,
      evidence,
      next: 'it takes a moment: watch it',
      command: 'flotilla moves',
    });
    return;
  }
  const gid = 1 + Math.max(0, ...groups.map((group) => group.gid));
  const ids = stores.slice(0, 3).map(({ storeId }) => storeId);
  say({
    severity: 'warning',
    what,
    evidence: groups.length === 0 ? 'there is no data group' : '',
    next: 'make a group that takes them',
    command: `flotilla join ${gid} --stores ${ids.join(',')}`,
  });
}
