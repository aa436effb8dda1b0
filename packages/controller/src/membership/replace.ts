import { encodeCause, type RaftId, type StoreId } from '@flotilla/base';
import type { ClusterConfig, GroupRecord, ReplicaPlace } from '@flotilla/wire';
import { type Decision, refused, unchanged } from '../commands/decision.ts';
import * as field from '../commands/fields.ts';
import { unknownStores } from '../commands/join.ts';
import { unknownGroups } from '../commands/leave.ts';
import type { CommandSpecs } from '../commands/spec.ts';
import { placementProblem, votersOf } from '../placement/constraints.ts';
import { changedGroup, changeOpen, nameOf, openStep, storesOf } from './members.ts';
import { beginReplacement } from './replacements.ts';
import { replaceLearner } from './set-learners.ts';
import { groupOf } from './targets.ts';

/** Replaces a replica with a new one on another store, or on the same store if it is lost or corrupt. */
export interface ReplaceCommand {
  readonly kind: 'replace';
  /** 0: the controller group. */
  readonly gid: number;
  readonly from: StoreId;
  readonly to: StoreId;
  /** The replica on `from`, if it was found lost or corrupt. Required for a replacement on the same store. */
  readonly damaged: RaftId | undefined;
}

export const replaceCommands: CommandSpecs<ReplaceCommand> = {
  replace: {
    read: field.all({
      gid: field.groupId,
      from: field.storeId,
      to: field.storeId,
      damaged: field.optional(field.count),
    }),
    decide: ({ config }, command) => replaceLearner(config, command) ?? replaceVoter(config, command),
  },
};

function replaceVoter(config: ClusterConfig, { gid, from, to, damaged }: ReplaceCommand): Decision {
  const group = groupOf(config, gid);
  if (group === undefined) return unknownGroups(config, [gid]);
  const name = nameOf(group);
  if (group.change !== undefined) {
    const { add, remove } = openStep(group);
    const isSame = remove?.storeId === from && add === to && !group.change.cancelling;
    return isSame ? unchanged(`${name} replaces ${from} by ${to} already`) : changeOpen(group);
  }
  const outgoing = replicaOn(group, from);
  if (outgoing === undefined) {
    if (replicaOn(group, to) !== undefined)
      return unchanged(`${name} runs on ${to} and not on ${from} already`);
    return refused('bad-replicas', `${name} has no replica on ${from}: it runs on ${storesOf(group)}`);
  }
  const target = config.stores.find((store) => store.storeId === to);
  if (target === undefined) return unknownStores(config, [to], name);
  if (target.draining) {
    return refused(
      'store-draining',
      `store ${to} is draining, so ${name} cannot go there: choose another store, or let it stay: flotilla drain ${to} --undo`,
    );
  }
  // The store would not delete a healthy replica, so the change would never finish.
  if (from === to && outgoing.raftId !== damaged) {
    return refused(
      'bad-replicas',
      `the replica of ${name} on ${from} is not known to be damaged, and only such a one is replaced on its own store: ` +
        'ask again, or name another store',
    );
  }
  if (from !== to && replicaOn(group, to) !== undefined) {
    return refused(
      'bad-replicas',
      `${name} has a replica on ${to} already: a store holds one replica of a group`,
    );
  }
  const voters = votersOf(group);
  const problem = placementProblem(config, gid, voters, voters.with(voters.indexOf(from), to));
  if (problem !== undefined) return refused('placement-violated', problem);
  const message = `${name} replaces ${from} by ${to}; it serves all the time`;
  return changedGroup(
    config,
    beginReplacement(group, outgoing, target, config.number + 1),
    encodeCause({ kind: 'replace', from, to, group: name }),
    message,
  );
}

function replicaOn({ replicas }: GroupRecord, storeId: StoreId): ReplicaPlace | undefined {
  return replicas.find((place) => place.storeId === storeId);
}
