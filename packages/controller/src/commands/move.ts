import type { ClusterConfig } from '@flotilla/wire';
import { homeOf, sendTo } from '../planner/intents.ts';
import { type Decision, refused, unchanged } from './decision.ts';
import { refuseWhileDoubling } from './doubling.ts';
import * as field from './fields.ts';
import { unknownGroups } from './leave.ts';
import type { CommandSpecs } from './spec.ts';

export interface MoveCommand {
  readonly kind: 'move';
  readonly shard: number;
  readonly gid: number;
}

export const moveCommands: CommandSpecs<MoveCommand> = {
  move: {
    read: field.all({ shard: field.shard, gid: field.dataGroupId }),
    decide: ({ config }, { shard, gid }) => refuseWhileDoubling(config, move(config, shard, gid)),
  },
};

/**
 * Moves one shard and pins it. Rebalancing skips the shard until the next join or leave, which replans all
 * shards.
 */
function move(config: ClusterConfig, shard: number, gid: number): Decision {
  const record = config.shards[shard];
  if (record === undefined) {
    const last = config.shards.length - 1;
    return refused('unknown-shard', `shard ${shard} does not exist: the cluster has shards 0 to ${last}`);
  }
  const group = config.groups.find((each) => each.gid === gid);
  if (group === undefined) return unknownGroups(config, [gid]);
  if (group.leaving) {
    return refused(
      'group-leaving',
      `shard ${shard} cannot move to group ${gid}, which is leaving: choose another group, or join it again first`,
    );
  }
  const isHome = homeOf(record) === gid;
  const already = `shard ${shard} is ${record.intent === undefined ? 'at' : 'on its way to'} group ${gid} already`;
  if (isHome && record.pinned) return unchanged(already);
  const sent = { ...sendTo(record, gid, config.number + 1), pinned: true };
  const first = record.intent === undefined ? '' : ` when its open move ${record.intent.moveId} has ended`;
  const moves =
    sent.intent?.next === 0
      ? `shard ${shard} moves to group ${gid}; see flotilla moves`
      : `shard ${shard} goes to group ${gid}${first}; see flotilla moves`;
  return {
    kind: 'changed',
    cause: `move shard ${shard} to group ${gid}`,
    message: isHome ? `${already}, and stays there until the next join or leave` : moves,
    shards: config.shards.map((each, at) => (at === shard ? sent : each)),
  };
}
