import type { StoreId } from '@flotilla/base';
import { type ClusterConfig, features, type GroupRecord, limits, type ReplicaTarget } from '@flotilla/wire';
import { type Changed, type Decision, type Refused, refused, unchanged } from '../commands/decision.ts';
import * as field from '../commands/fields.ts';
import { checkReplicaSet, replicaCountWarnings, unknownStores } from '../commands/join.ts';
import { unknownGroups } from '../commands/leave.ts';
import type { CommandSpecs } from '../commands/spec.ts';
import { inSafeOrder, placementProblem, votersOf } from '../placement/constraints.ts';
import { formatList } from '../text.ts';
import { changedGroup, changeOpen, nameOf, openStep } from './members.ts';
import { hasQuorum, storesOf } from './replacements.ts';
import { groupOf, stepsToTarget, stepText, targetOf, withTarget } from './targets.ts';

/** Sets the stores of a group's voters. */
export interface SetReplicasCommand {
  readonly kind: 'setReplicas';
  readonly gid: number;
  readonly stores: readonly StoreId[];
  /** The members whose replicas the leader found unavailable. */
  readonly unavailable: readonly StoreId[];
}

export const replicaCommands: CommandSpecs<SetReplicasCommand> = {
  setReplicas: {
    since: features.replicaTargets,
    read: field.all({
      gid: field.groupId,
      stores: field.list(limits.replicasPerGroup, field.storeId),
      unavailable: field.list(limits.replicasPerGroup, field.storeId),
    }),
    decide: ({ config }, command) => setReplicas(config, command),
  },
};

/** Records the stores on which a group is to run. A later request supersedes an unfinished one. */
function setReplicas(config: ClusterConfig, { gid, stores, unavailable }: SetReplicasCommand): Decision {
  const group = groupOf(config, gid);
  if (group === undefined) return unknownGroups(config, [gid]);
  const wanted = { gid, stores, removeFirst: unavailable.filter((storeId) => !stores.includes(storeId)) };
  const bad = checkTarget(config, group, wanted);
  if (bad !== undefined) return bad;
  const problem = placementProblem(config, gid, votersOf(group), stores);
  if (problem !== undefined) return refused('placement-violated', problem);
  const target = inSafeOrder(config, group, wanted);
  const name = nameOf(group);
  const steps = stepsToTarget(group, target);
  const earlier = targetOf(config, gid);
  if (earlier === undefined) {
    if (group.change !== undefined) return changeOpen(group);
    if (steps.length === 0) return unchanged(`${name} runs on ${formatList(stores)} already`);
  } else if (
    earlier.stores.join() === target.stores.join() &&
    earlier.removeFirst.join() === target.removeFirst.join()
  ) {
    return unchanged(`${name} is moving to ${formatList(stores)} already`);
  }
  const plan = steps.length === 0 ? 'cancel the open change' : formatList(steps.map(stepText));
  const lines = [`${name} will run on ${formatList(stores)}: ${plan}`, ...replicaCountWarnings([target])];
  if (stores.length === 1) lines.push(`warning: with one replica, ${name} survives no failure`);
  return retarget(
    config,
    group,
    target,
    `set the replicas of ${name} to ${formatList(stores)}`,
    lines.join('\n'),
  );
}

export function checkTarget(
  config: ClusterConfig,
  group: GroupRecord,
  target: ReplicaTarget,
): Refused | undefined {
  const bad = checkReplicaSet(target);
  if (bad !== undefined) return bad;
  const name = nameOf(group);
  const known = storesOf(config);
  const unknown = target.stores.filter((storeId) => !known.has(storeId));
  if (unknown.length > 0) return unknownStores(config, unknown, name);
  const draining = target.stores.find((storeId) => known.get(storeId)?.draining === true);
  if (draining !== undefined) {
    const advice = `choose another store, or run flotilla drain ${draining} --undo`;
    return refused('store-draining', `store ${draining} is draining, so ${name} cannot run there: ${advice}`);
  }
  if (hasQuorum(known, group)) return undefined;
  return refused(
    'bad-replicas',
    `${name} has lost the disks of a quorum, so its members cannot change: see flotilla doctor`,
  );
}

/** Sets the target, and cancels the group's open change unless it leads there. */
export function retarget(
  config: ClusterConfig,
  group: GroupRecord,
  target: ReplicaTarget,
  cause: string,
  message: string,
): Changed {
  const { change } = group;
  const isKept = change === undefined || leadsTo(group, target);
  const next = isKept ? group : { ...group, change: { ...change, cancelling: true } };
  const replicaTargets = withTarget(config, group.gid, target);
  return { ...changedGroup(config, next, cause, message), extensions: { replicaTargets } };
}

function leadsTo(group: GroupRecord, target: ReplicaTarget): boolean {
  const { add, remove } = openStep(group);
  if (add !== undefined && !target.stores.includes(add)) return false;
  // An addition, or a rebuild on the same store.
  if (remove === undefined || remove.storeId === add) return true;
  return remove === stepsToTarget(group, target)[0]?.remove;
}
