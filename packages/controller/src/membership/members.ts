import { encodeCause } from '@flotilla/base';
import { type ClusterConfig, type GroupRecord, incomingReplica } from '@flotilla/wire';
import { type Changed, type Decision, type Refused, refused, unchanged } from '../commands/decision.ts';
import * as field from '../commands/fields.ts';
import { unknownGroups } from '../commands/leave.ts';
import type { CommandSpec, CommandSpecs } from '../commands/spec.ts';
import { formatList } from '../text.ts';
import { completeReplacement } from './replacements.ts';
import { groupOf, type TargetStep, targetOf, withTarget } from './targets.ts';

/** The cancellation and completion of membership changes. */

/** Cancels a group's open membership change, unless it is past its commit point. */
export interface CancelReplaceCommand {
  readonly kind: 'cancelReplace';
  readonly gid: number;
}

/**
 * Reports the outcome of a membership change, as recorded in the group's log. `membersFailed` instead comes
 * from the new replica's store: the replica stopped, so the change should be cancelled.
 */
export interface MembersCommand {
  readonly kind: 'membersChanged' | 'membersUnchanged' | 'membersFailed';
  readonly gid: number;
  /** The group's incarnation. */
  readonly incarnation: number;
  /** Number of the config that started the change. */
  readonly id: number;
}

const report: CommandSpec<MembersCommand> = {
  read: field.all({ gid: field.groupId, incarnation: field.count, id: field.count }),
  decide: ({ config }, command) => endChange(config, command),
};

export const memberCommands: CommandSpecs<CancelReplaceCommand | MembersCommand> = {
  cancelReplace: {
    read: field.all({ gid: field.groupId }),
    decide: ({ config }, { gid }) => cancelReplace(config, gid),
  },
  membersChanged: report,
  membersUnchanged: report,
  membersFailed: report,
};

export function nameOf({ gid }: Pick<GroupRecord, 'gid'>): string {
  return gid === 0 ? 'the controller group' : `group ${gid}`;
}

export function changeOpen(group: GroupRecord): Refused {
  const advice = `wait for that, or end it with flotilla replace ${group.gid} --cancel`;
  return refused(
    'change-open',
    `${nameOf(group)} ${changeText(group, 'present')}, and one replica at a time: ${advice}`,
  );
}

/** Cancels the open change of a group and drops its target. */
function cancelReplace(config: ClusterConfig, gid: number): Decision {
  const decision = cancelChange(config, gid);
  if (targetOf(config, gid) === undefined) return decision;
  const extensions = { replicaTargets: withTarget(config, gid, undefined) };
  if (decision.kind === 'changed') return { ...decision, extensions };
  const cause = `cancel the remaining replica changes of ${nameOf({ gid })}`;
  return { kind: 'changed', cause, message: `${cause}; ${decision.message}`, extensions };
}

/**
 * Cancels a group's membership change. A change caused by a drain or a lost disk is not cancelled, because it would
 * only be scheduled again.
 */
function cancelChange(config: ClusterConfig, gid: number): Decision {
  const group = groupOf(config, gid);
  if (group === undefined) return unknownGroups(config, [gid]);
  const name = nameOf(group);
  const { change } = group;
  if (change === undefined) return unchanged(`${name} replaces nothing`);
  if (change.cancelling) return unchanged(`${name} goes back to ${storesOf(group)} already`);
  const outgoing = group.replicas.find((place) => place.raftId === change.remove);
  const store = config.stores.find((each) => each.storeId === outgoing?.storeId);
  if (store?.draining === true) {
    return refused(
      'store-draining',
      `${name} leaves ${store.storeId} because that store is draining: let the store stay: flotilla drain ${store.storeId} --undo`,
    );
  }
  if (store?.incarnation !== outgoing?.storeIncarnation) {
    return refused(
      'bad-replicas',
      `the replica of ${name} on ${outgoing?.storeId} is lost with its disk: it cannot stay`,
    );
  }
  return changedGroup(
    config,
    { ...group, change: { ...change, cancelling: true } },
    `keep ${name} on ${storesOf(group)}`,
    `${name} stays on ${storesOf(group)}, unless the change is past its point of no return`,
  );
}

/** Handles a report for the open membership change. Reports for earlier changes are ignored. */
function endChange(config: ClusterConfig, { kind, gid, incarnation, id }: MembersCommand): Decision {
  const group = groupOf(config, gid);
  const change = group?.change;
  if (group?.incarnation !== incarnation || change?.id !== id) {
    return unchanged('this change of members is not open');
  }
  const name = nameOf(group);
  if (kind === 'membersFailed') {
    if (change.cancelling) return unchanged(`${name} goes back to ${storesOf(group)} already`);
    const message = encodeCause({ kind: 'newReplicaStopped', group: name, store: change.add.storeId });
    return changedGroup(config, { ...group, change: { ...change, cancelling: true } }, message, message);
  }
  if (kind === 'membersChanged') {
    const message = `${name} ${changeText(group, 'past')}`;
    return changedGroup(config, completeReplacement(group), message, message);
  }
  const message = `${name} stays on ${storesOf(group)}`;
  const outgoing = group.replicas.find((place) => place.raftId === change.remove);
  // A corrupt replica is deleted before its replacement is created on the same store, so mark it as lost to
  // schedule another. A replica of a former incarnation is not marked, because its disk may return.
  const replicas =
    outgoing?.storeId === change.add.storeId && outgoing.storeIncarnation === change.add.storeIncarnation
      ? group.replicas.map((place) => (place === outgoing ? { ...place, storeIncarnation: '' } : place))
      : group.replicas;
  return changedGroup(config, { ...group, replicas, change: undefined }, message, message);
}

export function storesOf({ replicas }: GroupRecord): string {
  return formatList(replicas.map((place) => place.storeId));
}

/** The stores that the group's open change concerns. */
export function openStep({ replicas, change }: GroupRecord): TargetStep {
  const remove = replicas.find((place) => place.raftId === change?.remove);
  return { add: incomingReplica(change)?.storeId, remove };
}

/** `replaces s1 by s4`, `added s4`, `removes s1`. */
function changeText(group: GroupRecord, tense: 'present' | 'past'): string {
  const { add, remove } = openStep(group);
  const isPast = tense === 'past';
  if (remove === undefined) return `${isPast ? 'added' : 'adds'} ${add}`;
  if (add === undefined) return `${isPast ? 'removed' : 'removes'} ${remove.storeId}`;
  return `${isPast ? 'replaced' : 'replaces'} ${remove.storeId} by ${add}`;
}

export function changedGroup(
  config: ClusterConfig,
  group: GroupRecord,
  cause: string,
  message: string,
): Changed {
  const change = { kind: 'changed' as const, cause, message };
  if (group.gid === 0) return { ...change, controller: group };
  return { ...change, groups: config.groups.map((each) => (each.gid === group.gid ? group : each)) };
}
